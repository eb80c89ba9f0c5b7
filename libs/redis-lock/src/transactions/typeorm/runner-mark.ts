import type { Mark } from '../holding/marks.js';
import type { Transaction } from '../holding/transaction.js';
import type { QueryRunnerLike } from './typeorm-types.js';
import type { WatchedTransaction } from './watched-transaction.js';

/** The mark of a query runner, or of one transaction that is starting on it. */
export class RunnerMark implements Mark {
  constructor(
    private readonly runner: QueryRunnerLike,
    private readonly transactions: WeakMap<QueryRunnerLike, WatchedTransaction>,
    private readonly starting?: WatchedTransaction,
    readonly isPrivate = false,
  ) {}

  get transaction(): Transaction | undefined {
    const watched = this.starting ?? this.transactions.get(this.runner);
    return watched?.hasStarted && watched.transaction.isOpen ? watched.transaction : undefined;
  }

  get isExpired(): boolean {
    return this.starting ? !this.starting.transaction.isOpen : this.runner.isReleased;
  }
}
