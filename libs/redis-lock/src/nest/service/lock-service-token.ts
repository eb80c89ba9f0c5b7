import { Inject } from '@nestjs/common';
import type { ModuleRef } from '@nestjs/core';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { LockService } from './lock.service.js';

/** The injection token of a lock service. */
export type LockServiceToken = typeof LockService | string;

/**
 * Returns the injection token of a `LockService`, for `inject`, `module.get` and `overrideProvider`.
 * @param name the name from `RedisLockModule.forRoot({ name })`. Without a name, the token is the class `LockService`.
 * @throws LockArgumentError if the name is empty, or isn't a string.
 */
export function getLockServiceToken(name?: string): LockServiceToken {
  return name === undefined
    ? LockService
    : `LockService of ${formatForRoot(checkInstanceName(name, 'getLockServiceToken'))}`;
}

/**
 * Injects the `LockService` of a named lock module, for an app that imports `RedisLockModule` more than once.
 * @param name the name from `RedisLockModule.forRoot({ name })`. For the module without a name, you can also inject
 * `LockService` by its class.
 * @throws LockArgumentError if the name is empty, or isn't a string.
 * @example
 * ```ts
 * constructor(@InjectLockService('payments') private readonly locks: LockService) {}
 * ```
 */
export function InjectLockService(name?: string): ReturnType<typeof Inject> {
  return Inject(getLockServiceToken(name));
}

/** Follows a request to import the module. Each copy of the library has its own `LockService` class, and so its own token. */
export const SECOND_COPY_HINT =
  'If the module is already imported, one of your packages may have a second copy of nestjs-redis-lock: make ' +
  'nestjs-redis-lock a peer dependency of that package';

/** Formats the `forRoot` call of an instance, for messages. */
export function formatForRoot(name: string | undefined): string {
  return name === undefined ? 'RedisLockModule.forRoot' : `RedisLockModule.forRoot({ name: '${name}' })`;
}

/** @throws LockArgumentError */
export function checkInstanceName(name: unknown, where: string): string {
  if (typeof name === 'string' && name !== '') return name;
  throw new LockArgumentError(`${where}: the instance name must be a non-empty string.`, where);
}

/**
 * Finds the service of an instance, which may live in a module that isn't global.
 * @throws LockArgumentError
 */
export function findLockService(modules: ModuleRef, name: string | undefined, owner: string, key = owner): LockService {
  const token = getLockServiceToken(name);
  try {
    return modules.get<LockService>(token, { strict: false });
  } catch (cause) {
    throw new LockArgumentError(
      `${owner}: lock instance not found; import ${formatForRoot(name)}. ${SECOND_COPY_HINT}.`,
      key,
      { cause },
    );
  }
}
