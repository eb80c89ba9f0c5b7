import type { LockScope } from '../../engine/holding/lock-scope.js';
import { labelOf } from '../../engine/model/key-name.js';
import type { LockMisuseCode, LockWarningCode } from '../../shared/warning-codes.js';
import { Enlistment } from './enlistment.js';
import type { Transaction } from './transaction.js';

/** How to take a lock before a transaction, whoever opens that. */
export const LOCK_FIRST =
  'Take the lock before the transaction begins: put @Locked above @Transactional, or, if an interceptor opens the ' +
  'transaction, put @LockedHandler below its decorator.';

/** Logs a warning about a lock, once per method. Returns the error that it's set to throw, if any. */
export function logOnce({ caller, hold }: LockScope, code: LockWarningCode, what: string): Error | undefined {
  const lock = caller ? `${caller.name}: the lock "${hold.key.text}"` : `Lock "${hold.key.text}"`;
  return hold.owner.warnings.report(code, `${lock} ${what}`, { once: caller?.name ?? labelOf(hold.key) });
}

/**
 * Logs a misuse. If it's set to `'throw'`, it fails the call, and also the commit, because a handle's release never
 * throws. It fails neither if it's too late to undo the work.
 */
export function reportMisuse(
  scope: LockScope,
  transaction: Transaction | undefined,
  code: LockMisuseCode,
  what: string,
): Error | undefined {
  const error = logOnce(scope, code, what);
  if (!transaction || transaction.isCommitting || Enlistment.find(scope)?.hasCommitted) return undefined;
  transaction.misuse ??= error;
  if (!scope.hold.settings.isManaged) scope.misuse ??= error;
  return error;
}
