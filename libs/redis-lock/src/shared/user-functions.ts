import { catchRejection } from './catch-rejection.js';
import { detailsOf, isLockError, LockArgumentError } from './lock.errors.js';
import { withoutContents } from './invalid-option.js';

/**
 * Whether the option `when` returns false for a call.
 * @throws LockArgumentError for anything the function throws, and if it returns neither true nor false.
 */
export function isExempt(
  when: ((...args: never[]) => boolean) | undefined,
  args: readonly unknown[],
  where: string,
): boolean {
  if (when === undefined) return false;
  const result: unknown = callUserFunction(() => catchRejection(when(...(args as never[]))), 'option "when"', where);
  if (typeof result === 'boolean') return !result;
  const what = result instanceof Promise ? 'a promise' : withoutContents(result);
  const rule = `${where}: option "when" must return true or false synchronously`;
  throw new LockArgumentError(`${rule} (got ${what}).`, where, { message: `${rule}.` });
}

/** @throws LockArgumentError for anything a user's function throws. */
export function callUserFunction<T>(call: () => T, name: string, where: string): T {
  try {
    return call();
  } catch (error) {
    const failed = `${where}: ${name} failed`;
    const message = isLockError(error) ? `${failed}: ${error.message}` : `${failed}. Fix the error in its "cause".`;
    throw new LockArgumentError(`${failed}: ${detailsOf(error)}`, where, { cause: error, message });
  }
}
