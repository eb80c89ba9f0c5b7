import { types } from 'node:util';
import { isThenable } from './type-guards.js';

/** V8's own class. One that an app has put in its place, such as Bluebird, loses async stack traces and contexts. */
export const NativePromise = (async (): Promise<void> => undefined)().constructor as PromiseConstructor;

/**
 * Turns another kind of thenable into a promise. One that is lazy, such as a query builder, then starts in the current
 * async context, and a stack trace can lead through it.
 */
export function adoptThenable<T>(result: T | PromiseLike<T>): T | PromiseLike<T> {
  return !types.isPromise(result) && isThenable(result) ? NativePromise.resolve(result) : result;
}
