import type { Transaction } from '../holding/transaction.js';

/** Where a query runner is in its transaction. */
export class RunnerTransaction {
  /** Whether the transaction has started. Until then, the code that requested it is waiting, and acquires no lock. */
  hasStarted = false;
  /** How many levels TypeORM has started, savepoints included. 0 for a transaction that was started in SQL. */
  depth = 0;
  /** The step at which each savepoint was set. */
  readonly savepoints = new Map<string, number>();

  constructor(readonly transaction: Transaction) {}
}
