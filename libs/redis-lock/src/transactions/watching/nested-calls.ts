// The calls that re-enter a lock take turns. To each of them, the previous one is another holder.
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { nextStep } from '../../engine/holding/logical-clock.js';
import { Enlistment } from '../holding/enlistment.js';
import type { Database, Transaction } from '../holding/transaction.js';
import { reportMisuse } from '../holding/warnings.js';

const REENTERED =
  "was re-entered while another call's database transaction was still open, so this call can read the old rows. " +
  'Await that commit first, or give each transaction its own holdLocks().';

interface EndedCall {
  readonly enlistment: Enlistment;
  readonly endedAt: number;
}

/** The last call that re-entered the lock through a scope and sent statements. */
const lastCalls = new WeakMap<LockScope, EndedCall>();
/** A transaction of the previous call, whose uncommitted changes a call's statements couldn't see. */
const bypassed = new WeakMap<LockScope, Transaction>();

export function onNestedStatement(scope: LockScope, database: Database): void {
  for (const other of previousCall(scope)?.enlistment.footprint.transactions ?? []) {
    if (!other.isSettled && other.database === database && !Enlistment.of(scope).isIn(other))
      bypassed.set(scope, other);
  }
}

/** @param successor the scope that replaces it, if a transaction keeps the lock. */
export function onCallEnded(enlistment: Enlistment, successor: LockScope | undefined): void {
  const { scope, footprint } = enlistment;
  const ended = footprint.hasStatements ? { enlistment, endedAt: nextStep() } : undefined;
  if (ended && scope.parent) lastCalls.set(scope.parent, ended);
  const last = ended ?? lastCalls.get(scope);
  if (last && successor) lastCalls.set(successor, last);
  const other = bypassed.get(scope);
  if (other && !enlistment.isIn(other) && !scope.hold.isLost) {
    reportMisuse(scope, other, 'RELEASED_BEFORE_COMMIT', REENTERED);
  }
}

/** Whether another holder of the lock may have committed changes since a step. */
export function mayHaveChangedSince(scope: LockScope, step: number, transaction: Transaction): boolean {
  if (!scope.parent) return step < scope.enteredAt;
  const previous = previousCall(scope);
  const isChanged = previous && !previous.enlistment.isIn(transaction) && step < committedAt(previous);
  return isChanged || mayHaveChangedSince(scope.parent, step, transaction);
}

function previousCall({ parent }: LockScope): EndedCall | undefined {
  return parent && lastCalls.get(parent);
}

/** The step from which all changes of a call were visible to others. */
function committedAt({ enlistment, endedAt }: EndedCall): number {
  const settled = enlistment.footprint.transactions.filter(({ isSettled }) => isSettled);
  return Math.max(endedAt, ...settled.map(({ settledAt }) => settledAt));
}
