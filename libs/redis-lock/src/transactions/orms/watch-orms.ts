import { inspect, types } from 'node:util';
import { loadedExports } from '../../shared/loaded-exports.js';
import { isObject } from '../../shared/type-guards.js';
import { watchedOrms } from '../holding/watched-orms.js';
import { intercept } from './intercept.js';
import type { Orm } from './orm.js';
import { ORMS } from './orm-table.js';
import { interceptorOf } from './orm-transactions.js';

const FILES = new RegExp(String.raw`[\\/](?:${ORMS.flatMap(({ file }) => file?.source ?? []).join('|')})`, 'u');

/** Watches the ORMs that the app has loaded as CommonJS. A bundle or an ES module hides them from this. */
export function watchLoadedOrms(): void {
  for (const each of loadedExports(FILES).flatMap((exports) => [exports, ...Object.values(exports)]))
    if (typeof each === 'function') watchOrm(each.prototype);
}

/**
 * If a value is an ORM's client, watches it, and every other client of its class. Calling it again has no effect.
 * @param mayBeLazy whether it's a proxy whose traps must not run.
 */
export function watchOrm(value: unknown, mayBeLazy = types.isProxy(value)): void {
  if (!isObject(value)) return;
  if (isPrismaProxy(value)) watchAs(ORMS, value.constructor.prototype as object);
  else if (!mayBeLazy) watchAs(ORMS, value);
}

/** Only `inspect` can see a proxy's target without running its traps. */
function isPrismaProxy(value: object): boolean {
  if (!types.isProxy(value)) return false;
  return /\bPrismaClient\]/u.test(inspect(value, { depth: -1, customInspect: false, colors: false }));
}

function watchAs(orms: readonly Orm[], owner: object): void {
  const has = (name: string): boolean => Object.hasOwn(owner, name);
  const orm = orms.find(({ method, beside }) => has(method) && beside.every(has));
  if (orm) return watch(orm, owner);
  const prototype = Reflect.getPrototypeOf(owner);
  if (prototype && !types.isProxy(prototype)) watchAs(orms, prototype);
}

function watch(orm: Orm, owner: object): void {
  const { name, method, builder } = orm;
  watchedOrms.add(name);
  orm.prepare?.(owner);
  if (!builder) return intercept(owner, method, interceptorOf(orm));
  const built = [{ name, ...builder }];
  intercept(owner, method, (original, self, args) => {
    const result = original.apply(self, args);
    if (isObject(result)) watchAs(built, result);
    return result;
  });
}
