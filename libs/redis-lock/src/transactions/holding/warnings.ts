import type { LockMisuseCode } from '../../shared/warning-codes.js';
import { labelOf } from '../../engine/model/key-name.js';
import type { LockScope } from '../../engine/holding/lock-scope.js';
import type { Transaction } from './transaction.js';

const HOLD = 'or call holdLocksUntilCommit(dataSource)';

const EARLY_RELEASES = {
  inside:
    'was released while its database transaction was still open, so the next caller can read the old rows. Take the ' +
    `lock before the transaction begins (put @Locked above @Transactional), ${HOLD}.`,
  unawaited:
    'was released while a database transaction that began under it was still open, so the next caller can read the ' +
    "old rows. Await the commit under the lock. If the transaction doesn't need the lock, start it in locks.detached().",
  passed:
    "was re-entered while another call's database transaction was still open, so this call can read the old rows. " +
    'Await that commit first, or give each transaction its own holdLocks().',
  read:
    'was released after a read, and the database transaction around it then wrote that table, so the next caller can ' +
    'read the old rows. Take the lock before the transaction begins, or wrap the transaction in holdLocks().',
};

export function warnOfEarlyRelease(
  scope: LockScope,
  transaction: Transaction,
  details: keyof typeof EARLY_RELEASES,
): void {
  warn(scope, transaction, 'RELEASED_BEFORE_COMMIT', EARLY_RELEASES[details]);
}

export function warnOfStaleSnapshot(scope: LockScope, transaction: Transaction): void {
  const what =
    'guards a read from a REPEATABLE READ snapshot that is older than the lock, so the read misses what the previous ' +
    "holder wrote. Take the lock before the transaction's first query, or use READ COMMITTED. Or read with FOR UPDATE " +
    'and write with update(), since save() reads the row again.';
  warn(scope, transaction, 'STALE_SNAPSHOT', what);
}

/** @throws LockWarningError */
export function warnOfEarlyRecord(scope: LockScope, transaction: Transaction): void {
  const what =
    'can record its work as done while its database transaction is still open, so after a rollback a retry would ' +
    `skip the work. Begin the transaction inside the call, ${HOLD}. If a rollback doesn't undo the work, call it in ` +
    'locks.detached().';
  const error = warn(scope, transaction, 'RECORDED_BEFORE_COMMIT', what);
  if (error) throw error;
}

/** Warns that work which is wholly or partly done will run again. */
export function warnOfMissingRecord(scope: LockScope, what: string): void {
  scope.hold.owner.warnings.report('RESULT_NOT_RECORDED', `${lockOf(scope)} ${what}`, { once: siteOf(scope) });
}

/** A warning that is set to `'throw'` fails the call, and also the commit, because a handle's release never throws. */
function warn(scope: LockScope, transaction: Transaction, code: LockMisuseCode, what: string): Error | undefined {
  const { owner, settings } = scope.hold;
  const error = owner.warnings.report(code, `${lockOf(scope)} ${what}`, { once: siteOf(scope) });
  transaction.misuse ??= error;
  if (!settings.internal) scope.misuse ??= error;
  return error;
}

function lockOf({ caller, hold }: LockScope): string {
  return caller ? `${caller.name}: the lock "${hold.key.text}"` : `Lock "${hold.key.text}"`;
}

function siteOf({ caller, hold }: LockScope): string {
  return caller?.name ?? labelOf(hold.key);
}
