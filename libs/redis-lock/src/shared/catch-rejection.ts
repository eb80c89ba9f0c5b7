import { types } from 'node:util';

/**
 * Returns the result of a user's function that isn't awaited. If it's a promise after all, of any realm, its rejection
 * goes to `onError` instead of ending the process.
 */
export function catchRejection<T>(result: T, onError: (error: unknown) => void = () => undefined): T {
  if (typeof result === 'object' && types.isPromise(result)) result.catch(onError);
  return result;
}

/** Calls a user's function whose failure must not break a lock, such as a logger. Ignores a throw and a rejection. */
export function safely(call: () => unknown): void {
  try {
    catchRejection(call());
  } catch {
    // There's nowhere left to report this.
  }
}
