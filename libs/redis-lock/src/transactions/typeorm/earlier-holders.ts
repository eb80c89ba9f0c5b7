// Whether a read can miss what an earlier holder has written. To a nested call, the one before it is such a holder too.
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { LockTransactionError } from '../../shared/lock.errors.js';
import { Enlistment } from '../holding/enlistment.js';
import { previousCall, type EndedCall } from '../holding/nested-calls.js';
import type { Database, Transaction } from '../holding/transaction.js';
import { namesIn } from '../sql-parsing.js';
import type { RunnerTransaction, Snapshot } from './runner-transaction.js';

const REENTERED =
  "a read would miss what an earlier call has written, because that call's transaction is still open. Read in that " +
  'transaction. If that transaction does not await this call, give the call "reentrant: false". If the read ' +
  `doesn't need the earlier call's changes, give the call "watchTransactions: false".`;

/** @throws LockTransactionError if a read bypasses a transaction in which the previous call has written its table. */
export function assertSeesPreviousCall(
  scope: LockScope,
  database: Database,
  transaction: Transaction | undefined,
  select: string,
): void {
  for (const other of previousCall(scope)?.enlistment.footprint.changed ?? []) {
    if (other === transaction || other.isSettled || other.database !== database) continue;
    const { written } = other as RunnerTransaction;
    if (namesIn(select).some((name) => written.has(name)) && !Enlistment.find(scope)?.footprint.hasUsed(other))
      throw new LockTransactionError(scope.hold.key.text, 'staleRead', REENTERED);
  }
}

/** Whether a transaction's snapshot may miss what another holder of the lock has committed. */
export function mayMissChanges(scope: LockScope, snapshot: Snapshot, transaction: Transaction): boolean {
  // A handle isn't in the async context, so the snapshot doesn't list it. Compare when each was taken instead.
  if (!scope.parent && !scope.isCall) return snapshot.takenAt < scope.enteredAt;
  if (!scope.parent) return transaction.beganAt < scope.enteredAt && !snapshot.holds.includes(scope.hold);
  const previous = previousCall(scope);
  const isChanged = previous && !isSeenBy(previous.enlistment, transaction) && snapshot.takenAt < committedAt(previous);
  return isChanged || mayMissChanges(scope.parent, snapshot, transaction);
}

/**
 * Whether a transaction sees all changes of a call that has taken part in it. It may not if it began during the call,
 * as a listener's does, and the call has also committed something outside it.
 */
function isSeenBy(call: Enlistment, transaction: Transaction): boolean {
  return call.isIn(transaction) && !(transaction.beganAt > call.scope.enteredAt && call.hasCommitted);
}

/** The step from which all changes of a call were visible to others. */
function committedAt({ enlistment, endedAt }: EndedCall): number {
  const settled = enlistment.footprint.used.filter(({ isSettled }) => isSettled);
  return Math.max(endedAt, ...settled.map(({ settledAt }) => settledAt));
}
