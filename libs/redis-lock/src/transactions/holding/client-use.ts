import type { LockScope } from '../../engine/holding/lock-scope.js';
import { Enlistment, guardsOf } from './enlistment.js';
import { refuseIfOlderSnapshot } from './old-snapshots.js';
import type { Transaction } from './transaction.js';

/**
 * Counts a use of a transaction's client as a write under the caller's locks, because its statements stay unseen.
 * @param guards only these of the caller's locks.
 * @throws LockTransactionError
 */
export function onClientUsed(transaction: Transaction, guards?: readonly LockScope[]): void {
  // A listener may have acquired a handle inside its emitter's transaction. That handle guards all that the transaction
  // sends, but the emitter must not be refused for it. So only the locks around the caller are checked.
  if (transaction.orm) for (const guard of guards ?? guardsOf(undefined)) refuseIfOlderSnapshot(guard, transaction);
  for (const guard of guards ?? guardsOf(transaction)) Enlistment.of(guard).onStatement(transaction, 'write');
}
