import { addMark, callerTransactions } from '../holding/context.js';
import { Transaction } from '../holding/transaction.js';
import type { SqlDatabase } from './sql-database.js';
import { enlistStatement } from './enlist-statement.js';
import { runTransaction } from '../holding/hold-locks.js';
import { HookCheck } from './hook-check.js';
import { RunnerMark } from './runner-mark.js';
import { classify } from './sql-parsing.js';
import type { QueryEvent, QueryRunnerLike, TransactionEvent } from './typeorm-types.js';
import { WatchedTransaction } from './watched-transaction.js';

/** MySQL has rolled the whole transaction back, although the application may continue and commit. */
const ER_LOCK_DEADLOCK = 1213;

/**
 * A TypeORM subscriber that follows every transaction of one data source. The hooks before a query or a transaction run
 * in the caller's async context. The query hooks exist since TypeORM 0.3.18, whose early versions don't await them.
 */
export class TransactionSubscriber {
  /** Whether transactions keep their locks. If not, they're only watched. */
  holdsLocks = false;
  readonly hookCheck = new HookCheck();
  private readonly open = new WeakMap<QueryRunnerLike, WatchedTransaction>();
  /** MySQL sets the isolation level before the transaction. */
  private readonly nextLevels = new WeakMap<QueryRunnerLike, string>();
  /** The runners that were created since the last `await`. */
  private readonly justCreated: QueryRunnerLike[] = [];

  constructor(private readonly database: SqlDatabase) {}

  /** Runs a call of `transaction()` in a context of its own, because hooks can't wrap a context around its work. */
  runCallbackTransaction<T>(call: () => Promise<T>): Promise<T> {
    return runTransaction(this.newTransaction(), call);
  }

  /** A helper that connects before it starts the transaction leaves only this mark with its caller. */
  onRunnerCreated(runner: QueryRunnerLike): void {
    this.hookCheck.hasReported.runner = true;
    addMark(new RunnerMark(runner, this.open));
    if (this.justCreated.push(runner) === 1) void Promise.resolve().then(() => (this.justCreated.length = 0));
  }

  hasTransaction(runner: QueryRunnerLike): boolean {
    return this.open.has(runner);
  }

  beforeTransactionStart({ queryRunner }: TransactionEvent): void {
    this.hookCheck.hasReported.transaction = true;
    if (this.findActive(queryRunner)) return;
    const innermost = callerTransactions().open.at(-1);
    const isAnnounced = innermost?.database === this.database && !innermost.hasConnection;
    const watched = this.begin(queryRunner, isAnnounced ? innermost : undefined);
    // With a callback, the mark only hides older ones, which a watched transaction can do without.
    if (isAnnounced && !this.holdsLocks) return;
    const isPrivate = this.holdsLocks && !this.justCreated.includes(queryRunner);
    addMark(new RunnerMark(queryRunner, this.open, watched, isPrivate));
  }

  afterTransactionStart({ queryRunner }: TransactionEvent): void {
    const watched = this.findActive(queryRunner);
    if (!watched) return;
    watched.hasStarted = true;
    watched.depth++;
  }

  beforeTransactionCommit({ queryRunner }: TransactionEvent): Promise<void> | undefined {
    const watched = this.findActive(queryRunner);
    if (!watched || watched.depth > 1) return undefined;
    const { transaction, levelQuery: checking } = watched;
    if (!checking && !transaction.misuse && transaction.requiredHolds.size === 0) return undefined;
    return Promise.resolve(checking).then(async () => transaction.verify());
  }

  afterTransactionCommit({ queryRunner }: TransactionEvent): Promise<void> | undefined {
    return this.leaveLevel(queryRunner, true);
  }

  /** If the connection is broken, no other hook follows. */
  beforeTransactionRollback({ queryRunner }: TransactionEvent): Promise<void> | undefined {
    return queryRunner.isReleased ? this.end(queryRunner, false) : undefined;
  }

  afterTransactionRollback({ queryRunner }: TransactionEvent): Promise<void> | undefined {
    return this.leaveLevel(queryRunner, false);
  }

  beforeQuery({ queryRunner, query }: QueryEvent): Promise<void> | undefined {
    const statement = classify(query);
    let watched = this.findActive(queryRunner);
    if (!watched && statement.kind === 'begin') {
      watched = this.begin(queryRunner);
      watched.hasStarted = true;
    }
    if (statement.kind === 'isolation') {
      if (statement.level === undefined) this.database.forgetDefaultLevels();
      else if (!watched) this.nextLevels.set(queryRunner, statement.level);
    }
    if (!watched) {
      const isSelect = statement.kind === 'select';
      if (isSelect || statement.kind === 'other') enlistStatement(this.database, undefined, query, isSelect);
      return undefined;
    }
    // A rejection would go unhandled where this hook isn't awaited, so a commit in SQL can't wait for the store.
    if (statement.kind === 'commit' && watched.depth === 0) watched.transaction.assertCanCommit();
    watched.onStatement(statement, query);
    return watched.levelQuery;
  }

  afterQuery({ queryRunner, query, success, error, rawResults }: QueryEvent): Promise<void> | undefined {
    const watched = this.findActive(queryRunner);
    if (!watched) return undefined;
    const { transaction } = watched;
    if (error?.errno === ER_LOCK_DEADLOCK) transaction.rolledBackTo(transaction.beganAt);
    const { kind } = classify(query);
    // After a failed statement, PostgreSQL replies to COMMIT with ROLLBACK and no error.
    if (kind === 'commit' && success) return this.end(queryRunner, rawResults?.command !== 'ROLLBACK');
    return kind === 'rollback' ? this.end(queryRunner, false) : undefined;
  }

  /** Settles the runner's transaction, and ends it unless `transaction()` is going to. */
  end(runner: QueryRunnerLike, isCommitted: boolean): Promise<void> | undefined {
    const watched = this.open.get(runner);
    watched?.transaction.settle(isCommitted);
    return watched?.hasCallback ? undefined : watched?.transaction.end();
  }

  private begin(runner: QueryRunnerLike, announced?: Transaction): WatchedTransaction {
    const transaction = announced ?? this.newTransaction();
    const level = this.nextLevels.get(runner);
    const watched = new WatchedTransaction(transaction, announced !== undefined, this.database, runner, level);
    transaction.hasConnection = true;
    if (level) this.nextLevels.delete(runner);
    this.open.set(runner, watched);
    return watched;
  }

  private leaveLevel(runner: QueryRunnerLike, isCommitted: boolean): Promise<void> | undefined {
    if (!runner.isTransactionActive) {
      const ending = this.end(runner, isCommitted);
      this.open.delete(runner);
      return ending;
    }
    const watched = this.findActive(runner);
    if (watched) watched.depth--;
    return undefined;
  }

  private findActive(runner: QueryRunnerLike): WatchedTransaction | undefined {
    const watched = this.open.get(runner);
    // Another subscriber may have kept the transaction from starting.
    const isActive = watched && (watched.hasStarted || runner.isTransactionActive) && !watched.transaction.isSettled;
    return isActive ? watched : undefined;
  }

  private newTransaction(): Transaction {
    return new Transaction({ holdsLocks: this.holdsLocks, database: this.database });
  }
}
