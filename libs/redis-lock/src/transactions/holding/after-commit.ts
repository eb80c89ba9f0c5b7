import { runOutsideContext } from '../../shared/async-context.js';
import { Enlistment } from './enlistment.js';
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { nextStep } from '../../engine/holding/logical-clock.js';
import type { Transaction } from './transaction.js';
import { logOnce, reportMisuse } from './warnings.js';

/** Records that work is done, or that a rollback has undone it. */
type Recorder = (isCommitted: boolean) => Promise<void>;

const PARTLY_COMMITTED =
  "recorded nothing, because its transaction was rolled back. Part of its work had committed on its own, and a retry repeats that part. If that's " +
  'all of the work, call it in locks.detached().';

const NOT_RECORDED = "couldn't record its work after the commit, so it may run again.";

const RECORDED_EARLY =
  'can record its work as done while its database transaction is still open, so after a rollback a retry would skip ' +
  "the work. Begin the transaction inside the call, or call holdLocksUntilCommit(dataSource). If a rollback doesn't " +
  'undo the work, call it in locks.detached().';

/**
 * Records the work that has just succeeded under a lock, once no transaction can undo it, and before the lock ends. If
 * a transaction has to end first, this resolves at once, and a later failure to record is logged.
 * @throws what {@link onWorkReturned} throws, and what `record` throws if it runs at once.
 */
export async function recordAfterCommit(scope: LockScope, record: Recorder): Promise<void> {
  const enlistment = Enlistment.find(scope);
  if (!enlistment) return record(true);
  onWorkReturned(scope);
  if (isRolledBack(scope)) {
    if (enlistment.hasCommitted) logOnce(scope, 'RESULT_NOT_RECORDED', PARTLY_COMMITTED);
    return record(false);
  }
  const awaited = transactionToAwait(enlistment);
  if (!awaited) return record(true);
  awaited.whenSettled(async () =>
    runOutsideContext(async () => recordAfterCommit(scope, record)).catch(
      (error: unknown) => void logOnce(scope, 'RESULT_NOT_RECORDED', `${NOT_RECORDED} ${String(error)}`),
    ),
  );
}

/**
 * Notes that the work under a lock has returned, so that it now depends on the transactions that are open. Call this if
 * there is more to do before {@link recordAfterCommit}.
 * @throws LockWarningError if such a transaction is only watched, and the warning is set to `'throw'`.
 */
export function onWorkReturned(scope: LockScope): void {
  const enlistment = Enlistment.find(scope);
  markWorkReturned(scope);
  if (!enlistment || transactionToAwait(enlistment)) return;
  for (const transaction of transactionsThatCanUndo(enlistment)) {
    const error = !transaction.isSettled && reportMisuse(scope, transaction, 'RECORDED_BEFORE_COMMIT', RECORDED_EARLY);
    if (error) throw error;
  }
}

/** Like {@link onWorkReturned}, for a lock that is known to outlast the transactions. */
export function markWorkReturned(scope: LockScope): void {
  const enlistment = Enlistment.find(scope);
  if (enlistment) enlistment.returnedAt ??= nextStep();
}

/** Whether a rollback has undone the work under a lock. */
export function isRolledBack(scope: LockScope): boolean {
  const enlistment = Enlistment.find(scope);
  return enlistment !== undefined && transactionsThatCanUndo(enlistment).some((each) => enlistment.isUndoneBy(each));
}

/**
 * Returns the transactions that can undo the work. If the work has written, these are the transactions in which it
 * changed rows, and those whose statements the library can't see. Otherwise, its result is only valid together with the
 * enclosing transaction.
 */
function transactionsThatCanUndo({ footprint, enclosing }: Enlistment): Transaction[] {
  const innermost = enclosing.findLastIndex(({ mayBeSavepoint }) => !mayBeSavepoint);
  const around = enclosing.slice(Math.max(0, innermost));
  return footprint.hasWritten
    ? [...footprint.changed, ...around.filter(({ database }) => !database)]
    : [...footprint.transactions, ...around];
}

/**
 * Returns the transaction to wait for. A transaction that is only watched can be awaited only while another transaction
 * keeps the lock.
 */
function transactionToAwait(enlistment: Enlistment): Transaction | undefined {
  const open = transactionsThatCanUndo(enlistment).filter(({ isSettled }) => !isSettled);
  if (open.length === 0) return undefined;
  return [...open, ...enlistment.keepingTransactions].find(({ holdsLocks, isSettled }) => holdsLocks && !isSettled);
}
