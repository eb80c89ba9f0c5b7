import { LockKey } from './key/lock-key.js';
import type { LockHandle } from '../engine/model/lock-handle.js';
import { LockArgumentError } from '../shared/lock.errors.js';
import { findScope } from '../engine/holding/scope-context.js';

/**
 * Returns the lock that the calling code runs under. Without a key, that's the innermost lock, with all the keys that
 * were acquired together. With a key, it's the nearest lock on that key alone.
 * @throws LockArgumentError outside such a lock.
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
