import type { CanActivate, ModuleMetadata, Type } from '@nestjs/common';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { throwInvalidOption, assertKnownOptions } from '../../shared/invalid-option.js';

/** Options of `LockDashboardModule.forRoot`. */
export interface LockDashboardOptions {
  /** The page's path, as in `@Controller(path)`, such as `locks`. A global prefix and versioning apply to it too. */
  path: string;
  /**
   * The guards that decide who may see the dashboard, as in `@UseGuards(...guards)`. They're required unless `insecure`
   * is true, because lock keys reveal details of your business. Use guards that check a cookie or basic authentication,
   * because a browser sends no bearer token.
   */
  guards?: (Type<CanActivate> | CanActivate)[];
  /**
   * Decorators for the page's controller and for each of its routes. If a global guard asks for a bearer token, pass the
   * decorator that exempts a route from that guard, as in `decorators: [Public()]`. `guards` then protects the page.
   *
   * Put guards into `guards`, because a guard that you add with a decorator runs twice.
   * @default none
   */
  decorators?: (ClassDecorator & MethodDecorator)[];
  /**
   * Admits anyone who can reach the page. Use it on a trusted network, or where a global guard protects the page. The
   * module logs a warning at each start.
   * @default false
   */
  insecure?: boolean;
  /**
   * Whether the page may force-release locks.
   * @default false
   */
  actions?: boolean;
  /**
   * Whether users of the dashboard may run, pause and resume scheduled tasks. This doesn't depend on the option
   * `actions`, which lets them force-release locks.
   * @default false
   */
  taskActions?: boolean;
  /**
   * A function that returns the name of the user who performs an action in the dashboard. It receives the Express or
   * Fastify request. The name appears in the log of a holder whose lock is force-released, and in a task's record.
   * @default the host and process that serve the page
   */
  by?: (request: never) => string;
  /**
   * Which lock module's locks the dashboard shows, if your app has several: the name from
   * `RedisLockModule.forRoot({ name })`.
   * @default the lock module without a name
   */
  instance?: string;
  /**
   * Modules with the providers that the guards inject.
   * @default none
   */
  imports?: ModuleMetadata['imports'];
}

const OWNER = 'LockDashboardModule';

const KNOWN = [
  'path',
  'guards',
  'decorators',
  'insecure',
  'actions',
  'taskActions',
  'by',
  'instance',
  'imports',
] satisfies (keyof LockDashboardOptions)[];

/** @throws LockArgumentError that names the option and what it must be. */
export function checkDashboardOptions(options: LockDashboardOptions): void {
  assertKnownOptions(options, KNOWN, OWNER);
  const { path, guards, decorators = [], insecure = false, actions = false, taskActions = false, by } = options;
  if (typeof path !== 'string') throwInvalidOption('path', path, 'a string such as "locks"', OWNER);
  if (typeof insecure !== 'boolean') throwInvalidOption('insecure', insecure, 'true or false', OWNER);
  if (typeof actions !== 'boolean') throwInvalidOption('actions', actions, 'true or false', OWNER);
  if (typeof taskActions !== 'boolean') throwInvalidOption('taskActions', taskActions, 'true or false', OWNER);
  if (by !== undefined && typeof by !== 'function')
    throwInvalidOption('by', by, 'a function that returns a name', OWNER);
  if (guards !== undefined && !(Array.isArray(guards) && guards.every(isGuard))) {
    throwInvalidOption('guards', guards, 'a list of guards', OWNER);
  }
  if (!(Array.isArray(decorators) && decorators.every((decorator) => typeof decorator === 'function')))
    throwInvalidOption('decorators', decorators, 'a list of decorators, such as [Public()]', OWNER);
  if (insecure || (guards && guards.length > 0)) return;
  throw new LockArgumentError(
    `${OWNER}: set "guards" to control who can see the locks, or set "insecure" to true to allow anyone who can ` +
      'reach the dashboard.',
    OWNER,
  );
}

function isGuard(guard: unknown): boolean {
  return typeof guard === 'function' || typeof (guard as Partial<CanActivate> | null)?.canActivate === 'function';
}
