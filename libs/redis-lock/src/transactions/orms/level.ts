import { nextStep } from '../../engine/holding/logical-clock.js';
import { callerTransactions } from '../holding/context.js';
import type { Transaction } from '../holding/transaction.js';

/** A transaction of an ORM, or one of its savepoints. */
export class Level {
  private readonly beganAt = nextStep();

  constructor(
    readonly transaction: Transaction,
    readonly isSavepoint: boolean,
  ) {}

  /**
   * Call it before a commit by hand, which comes before the check after the callback. It can't wait for the store,
   * because the callback may go on to a rollback without awaiting its commit.
   * @throws LockLostError
   */
  assertCanCommit(): void {
    const { transaction } = this;
    const isByHand = transaction.phase === 'working' && callerTransactions().open.includes(transaction);
    if (isByHand && !this.isSavepoint) transaction.assertCanCommit();
  }

  onCommitted(): void {
    if (!this.isSavepoint) this.transaction.settle(true);
  }

  onRolledBack(): void {
    if (!this.transaction.isSettled) this.transaction.rolledBackTo(this.beganAt);
  }
}

/** The last level of each `tx`: the object that an ORM gives its callback. */
export const levels = new WeakMap<object, Level>();

/** The transaction of a `tx`, if the caller runs inside it. */
export function transactionOf(tx: unknown): Transaction | undefined {
  const transaction = levels.get(tx as object)?.transaction;
  return transaction && callerTransactions().open.includes(transaction) ? transaction : undefined;
}
