import type { LockScope } from '../../engine/holding/lock-scope.js';
import { nextStep } from '../../engine/holding/logical-clock.js';
import type { Transaction } from '../holding/transaction.js';
import { isPlainRead, readTables, writtenTable, type Statement } from '../sql-parsing.js';
import { onRead, onWrite, remember, type Read } from '../watching/lost-updates.js';
import { mayHaveChangedSince, onNestedStatement } from '../watching/nested-calls.js';
import { isWatched } from '../watching/watch-option.js';
import type { SqlDatabase } from './sql-database.js';
import type { QueryRunnerLike } from './typeorm-types.js';

/** What the plain reads of a transaction see. */
interface Isolation {
  /** Undefined for the default of the connection. */
  level: string | undefined;
  /** Set while that default is being queried. Statements wait for it, so that they keep their order. */
  levelQuery?: Promise<void> | undefined;
  snapshotAt?: number;
  /** The tables that have had a locking read under a lock. */
  locked?: Set<string>;
}

/** Follows the statements of one data source, and reports those under a lock to `watching`. It only advises. */
export class StatementWatcher {
  private readonly isolations = new WeakMap<Transaction, Isolation>();
  /** MySQL sets the isolation level before the transaction. */
  private readonly nextLevels = new WeakMap<QueryRunnerLike, string>();
  /** A runner's previous statement under a lock, if it was a write. */
  private readonly lastWrites = new WeakMap<QueryRunnerLike, { sql: string; guards: readonly LockScope[] }>();

  constructor(private readonly database: SqlDatabase) {}

  /** Called right before a statement is sent. Returns what the statement has to wait for, which never rejects. */
  onStatement(
    runner: QueryRunnerLike,
    transaction: Transaction | undefined,
    statement: Statement,
    sql: string,
    guards: readonly LockScope[],
  ): Promise<void> | undefined {
    const isolation = transaction && this.isolationOf(transaction, runner);
    if (statement.kind === 'isolation') {
      if (statement.level === undefined) this.database.forgetDefaultLevels();
      else if (isolation) isolation.level = statement.level;
      else this.nextLevels.set(runner, statement.level);
    } else if (statement.kind === 'begin' && isolation) {
      if (statement.takesSnapshot) isolation.snapshotAt = nextStep();
      isolation.level = statement.level ?? isolation.level;
    } else if (statement.kind === 'select' || statement.kind === 'other') {
      const isSelect = statement.kind === 'select';
      this.onRows(runner, transaction, sql, isSelect, guards.filter(isWatched));
      if (isolation && isolation.snapshotAt === undefined && this.database.takesSnapshot(sql, isSelect)) {
        isolation.snapshotAt = nextStep();
      }
    }
    return isolation?.levelQuery;
  }

  private onRows(
    runner: QueryRunnerLike,
    transaction: Transaction | undefined,
    sql: string,
    isSelect: boolean,
    scopes: readonly LockScope[],
  ): void {
    const { database, lastWrites } = this;
    if (transaction?.hasCallback && !transaction.holdsLocks) remember(transaction, sql, isSelect);
    for (const scope of scopes) onNestedStatement(scope, database);
    // The lock of an idempotent call or a task decides whether the work runs, and doesn't guard the rows that it reads.
    const guards = scopes.filter(({ hold }) => !hold.settings.isManaged);
    if (!isSelect) onWrite(guards, database, transaction, sql);
    if (guards.length === 0) return;
    if (!isSelect) return void lastWrites.set(runner, { sql, guards });
    const lastWrite = lastWrites.get(runner);
    lastWrites.delete(runner);
    // A transaction sees its own writes, and TypeORM reads a row again after it has written it.
    const hasJustWritten = lastWrite && guards.every((guard) => lastWrite.guards.includes(guard));
    if (hasJustWritten && database.readsByPrimaryKey(sql, writtenTable(lastWrite.sql))) return;
    this.onSelect(runner, transaction, sql, guards);
  }

  private onSelect(
    runner: QueryRunnerLike,
    transaction: Transaction | undefined,
    sql: string,
    guards: readonly LockScope[],
  ): void {
    const isolation = transaction && this.isolationOf(transaction, runner);
    const isPlain = isPlainRead(sql);
    for (const table of readTables(sql)) {
      if (!isPlain && isolation) (isolation.locked ??= new Set()).add(table);
      // Under `SERIALIZABLE`, MySQL locks what it reads and PostgreSQL refuses to commit a conflict.
      const isProtected = isolation?.level === 'SERIALIZABLE' || isolation?.locked?.has(table) === true;
      for (const scope of isPlain ? guards.toReversed() : []) {
        const staleness = this.stalenessOf(runner, transaction, scope);
        onRead({ scope, database: this.database, staleness, isProtected }, table, transaction);
      }
    }
  }

  private stalenessOf(
    runner: QueryRunnerLike,
    transaction: Transaction | undefined,
    scope: LockScope,
  ): Read['staleness'] {
    if (this.database.isReplica(runner)) return () => 'replica';
    if (!transaction) return undefined;
    const isolation = this.isolationOf(transaction, runner);
    const { snapshotAt } = isolation;
    if (snapshotAt === undefined || !mayHaveChangedSince(scope, snapshotAt, transaction)) return undefined;
    if (isolation.level === undefined) isolation.levelQuery ??= this.queryLevel(isolation, runner);
    return () => (isolation.level === 'REPEATABLE READ' ? 'snapshot' : undefined);
  }

  private async queryLevel(isolation: Isolation, runner: QueryRunnerLike): Promise<void> {
    isolation.level = (await this.database.defaultLevelOf(runner).catch(() => undefined)) ?? 'UNKNOWN';
    isolation.levelQuery = undefined;
  }

  private isolationOf(transaction: Transaction, runner: QueryRunnerLike): Isolation {
    let isolation = this.isolations.get(transaction);
    if (!isolation) {
      this.isolations.set(transaction, (isolation = { level: this.nextLevels.get(runner) }));
      this.nextLevels.delete(runner);
    }
    return isolation;
  }
}
