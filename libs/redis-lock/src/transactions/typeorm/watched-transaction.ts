import type { Enlistment } from '../holding/enlistment.js';
import { nextStep } from '../../engine/holding/logical-clock.js';
import type { Transaction } from '../holding/transaction.js';
import { warnOfEarlyRelease, warnOfStaleSnapshot } from '../holding/warnings.js';
import type { SqlDatabase } from './sql-database.js';
import { enlistStatement } from './enlist-statement.js';
import { isPlainRead, readTables, writtenTable, type Statement } from './sql-parsing.js';
import type { QueryRunnerLike } from './typeorm-types.js';

/** Follows the statements of one transaction: its savepoints, its snapshot, and the locks that guard them. */
export class WatchedTransaction {
  /** Whether the transaction has started. Until then, the code that requested it is waiting, and acquires no lock. */
  hasStarted = false;
  /** How many levels TypeORM has started, savepoints included. 0 for a transaction that was started in SQL. */
  depth = 0;
  /** Set while the isolation level is being queried. Statements wait for it, so that they keep their order. */
  levelQuery: Promise<void> | undefined;
  private snapshotAt: number | undefined;
  /** The previous statement, if it was a write, and the locks that guarded it. */
  private lastWrite: { readonly sql: string; readonly guards: readonly Enlistment[] } | undefined;
  private readonly savepoints = new Map<string, number>();

  /**
   * @param hasCallback whether `transaction()` has opened it, and so will end it.
   * @param level its isolation level; undefined for the default of its connection.
   */
  constructor(
    readonly transaction: Transaction,
    readonly hasCallback: boolean,
    private readonly database: SqlDatabase,
    private readonly runner: QueryRunnerLike,
    private level: string | undefined,
  ) {}

  /** Called right before a statement is sent. */
  onStatement(statement: Statement, sql: string): void {
    switch (statement.kind) {
      case 'begin':
        if (statement.takesSnapshot) this.snapshotAt = nextStep();
        this.level = statement.level ?? this.level;
        break;
      case 'isolation':
        this.level = statement.level ?? this.level;
        break;
      case 'savepoint':
        this.savepoints.set(statement.name, nextStep());
        break;
      case 'rollbackTo':
        this.transaction.rolledBackTo(this.savepoints.get(statement.name) ?? this.transaction.beganAt);
        break;
      case 'select':
      case 'other':
        this.onRows(sql, statement.kind === 'select');
        break;
      case 'commit':
      case 'rollback':
      case 'setting':
    }
  }

  private onRows(sql: string, isSelect: boolean): void {
    const { transaction, database, snapshotAt } = this;
    const guards = enlistStatement(database, transaction, sql, isSelect);
    if (snapshotAt === undefined && database.takesSnapshot(sql, isSelect)) this.snapshotAt = nextStep();
    if (isSelect && snapshotAt !== undefined && guards.length > 0) this.checkRead(sql, guards, snapshotAt);
    if (!isSelect && transaction.releasedReaders.length > 0) this.checkWrite(sql);
    this.lastWrite = isSelect || guards.length === 0 ? undefined : { sql, guards };
  }

  private checkWrite(sql: string): void {
    const { transaction } = this;
    const table = writtenTable(sql);
    for (const { scope, reads } of transaction.releasedReaders.splice(0)) {
      if (reads.some((read) => readTables(read).includes(table))) warnOfEarlyRelease(scope, transaction, 'read');
      else transaction.releasedReaders.push({ scope, reads });
    }
  }

  private checkRead(sql: string, guards: readonly Enlistment[], snapshotAt: number): void {
    const { transaction, lastWrite } = this;
    // The lock of an idempotent call or a task decides whether the work runs, and doesn't guard the rows that it reads.
    const stale = guards.filter(
      (guard) => !guard.scope.hold.settings.internal && guard.mayHaveChangedSince(snapshotAt, transaction),
    );
    if (stale.length === 0 || !isPlainRead(sql)) return;
    // A transaction sees its own writes, and TypeORM reads a row again after it has written it.
    const hasJustWritten = lastWrite && stale.every((guard) => lastWrite.guards.includes(guard));
    if (hasJustWritten && this.database.readsByPrimaryKey(sql, writtenTable(lastWrite.sql))) return;
    // Under `SERIALIZABLE`, MySQL locks what it reads and PostgreSQL refuses to commit a conflict.
    const warn = (): void => {
      if (this.level === 'REPEATABLE READ') for (const { scope } of stale) warnOfStaleSnapshot(scope, transaction);
    };
    if (this.level !== undefined) return warn();
    this.levelQuery ??= this.queryLevel();
    void this.levelQuery.then(warn);
  }

  private async queryLevel(): Promise<void> {
    this.level = (await this.database.defaultLevelOf(this.runner).catch(() => undefined)) ?? 'UNKNOWN';
    this.levelQuery = undefined;
  }
}
