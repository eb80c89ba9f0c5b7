// A `@TsRestHandler` method only returns the function that does the work, which ts-rest's interceptor then calls. For a
// contract, ts-rest adds a method per route, with a copy of the metadata that the handler has by then.
import 'reflect-metadata';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { prototypesFrom } from '../locked/method-lock-registry.js';

const ROUTE_METADATA = 'Symbol(ts-rest-app-route)';

/** Whether a method has `@TsRestHandler` with one route. `@TsRest` sets the same metadata, but no `routeKey`. */
export function servesTsRestRoute(method: object): boolean {
  return routeKeyOf(method) === null;
}

/** Whether a method has `@TsRestHandler` with a contract of several routes. */
export function servesTsRestContract(prototype: object, name: PropertyKey): boolean {
  const start = `${String(name)}_`;
  return [...prototypesFrom(prototype)].some((owner) =>
    Object.getOwnPropertyNames(owner).some(
      (each) =>
        each.startsWith(start) &&
        routeKeyOf(Object(Object.getOwnPropertyDescriptor(owner, each)?.value) as object) === each.slice(start.length),
    ),
  );
}

/** The error for a decorator that would end before the work of a `@TsRestHandler` begins. */
export function tsRestError(where: string, remedy: string): LockArgumentError {
  const what = 'does nothing, because a @TsRestHandler method only returns the function that does the work.';
  return new LockArgumentError(`${where} ${what} ${remedy}`, where);
}

function routeKeyOf(method: object): unknown {
  const key = (Reflect.getOwnMetadataKeys(method) as unknown[]).find(
    (each) => typeof each === 'symbol' && each.toString() === ROUTE_METADATA,
  );
  return key && (Reflect.getOwnMetadata(key, method) as { routeKey?: unknown } | undefined)?.routeKey;
}
