import { LockKey } from './key/lock-key.js';
import type { LockHandle } from '../engine/model/lock-handle.js';
import { LockArgumentError } from '../shared/lock.errors.js';
import { findScope } from '../engine/holding/scope-context.js';

/**
 * Returns the handle of the lock that the calling code runs under, such as the lock of a `@Locked` method.
 * - Without `key`, you get the innermost lock. If several keys were acquired together, the handle covers all of them.
 * - With `key`, you get the nearest enclosing lock on that key, and the handle covers only that key.
 * @throws LockArgumentError if the calling code runs under no lock, or under no lock on `key`.
 */
export function currentLock(key?: string | LockKey): LockHandle {
  const text = key === undefined ? undefined : LockKey.of(key).text;
  const scope = findScope(({ hold }) => text === undefined || hold.key.text === text);
  if (scope) return key === undefined ? (scope.multiKeyHandle ?? scope.handle) : scope.handle;
  const what =
    `was called outside of ${text === undefined ? 'any lock' : 'that lock'}: ` +
    'call it in a @Locked method, in the body of run, or in handle.run.';
  throw new LockArgumentError(`currentLock(${text === undefined ? '' : JSON.stringify(text)}) ${what}`, text ?? '', {
    message: `currentLock() ${what}`,
  });
}
