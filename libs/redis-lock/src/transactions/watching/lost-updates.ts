// An update can be lost if a table is read plainly under a lock and afterwards written, under the lock or by the
// transaction around it, and either the lock ends before that write commits, or the read was older than the lock.
import type { Hold } from '../../engine/holding/hold.js';
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { callerTransactions } from '../holding/context.js';
import type { Database, Transaction } from '../holding/transaction.js';
import { LOCK_FIRST, logOnce, reportMisuse } from '../holding/warnings.js';
import { effectOf, readTables, writtenTable } from '../sql-parsing.js';

const OLD_ROWS = 'so the next caller can read the old rows';

const MESSAGES = {
  inside: `was released while its database transaction was still open, ${OLD_ROWS}. ${LOCK_FIRST} Or call holdLocksUntilCommit(dataSource), which works wherever the transaction begins.`,
  unawaited: `was released while a database transaction that began under it was still open, ${OLD_ROWS}. Await the commit under the lock. If the transaction doesn't need the lock, start it in locks.detached().`,
  afterRead: `was released after a read, and the database transaction around it then wrote that table, ${OLD_ROWS}. ${LOCK_FIRST} Or call holdLocksUntilCommit(dataSource).`,
  snapshot: `guards a read from a REPEATABLE READ snapshot that is older than the lock, and that table is then written. If the write depends on that read, it can undo the previous holder's update. ${LOCK_FIRST} Or use READ COMMITTED.`,
  replica: `guards a read from a replica, which can be older than the lock, and that table is then written. If the write depends on that read, read from the primary: in a transaction under the lock, or with createQueryRunner('master').`,
};

/** A plain read under a lock. */
export interface Read {
  readonly scope: LockScope;
  readonly database: Database;
  /** Why it can miss what the previous holder wrote, if it can. That may be known only once the read has run. */
  readonly staleness?: () => 'snapshot' | 'replica' | undefined;
  /** Whether the database itself keeps others from changing the rows until the commit. */
  readonly isProtected?: boolean;
  isWritten?: boolean;
}

/** The latest read of each table, under a hold or by the locks inside a transaction. */
const reads = new WeakMap<Hold | Transaction, Map<string, Read>>();
/** The transactions that have written a table which was read under a hold. */
const updates = new WeakMap<Hold, ReadonlySet<Transaction>>();
/** The first statements of a transaction, for a handle that turns out to have guarded them. */
const histories = new WeakMap<Transaction, [sql: string, isSelect: boolean][]>();

const MAX_HISTORY = 100;

export function onRead(read: Read, table: string, transaction: Transaction | undefined): void {
  // An entity listener has no manager, so it reads on another connection what its transaction is about to write.
  const around = transaction ? [transaction] : callerTransactions().presumed;
  for (const owner of [read.scope.hold, ...around]) {
    const byTable = reads.get(owner) ?? new Map<string, Read>();
    // `save()` reads the row again, but writes what the application has computed from the first read.
    if (!byTable.get(table)?.staleness?.()) reads.set(owner, byTable.set(table, read));
  }
}

export function onWrite(
  guards: readonly LockScope[],
  database: Database,
  transaction: Transaction | undefined,
  sql: string,
): void {
  if (guards.length === 0 && !(transaction && reads.has(transaction))) return;
  const table = writtenTable(sql) ?? '';
  const earlier = transaction && reads.get(transaction)?.get(table);
  const related = guards.map(({ hold }) => reads.get(hold)?.get(table));
  for (const read of new Set(earlier?.isWritten ? related : [...related, earlier])) {
    if (read?.database !== database || read.scope.hold.isLost) continue;
    const { scope, isProtected } = read;
    read.isWritten = true;
    const staleness = read.staleness?.();
    // Released programs with `warnings: 'throw'` read from replicas, and must keep running.
    if (staleness === 'replica') logOnce(scope, 'STALE_SNAPSHOT', MESSAGES.replica);
    else if (staleness) reportMisuse(scope, transaction, 'STALE_SNAPSHOT', MESSAGES.snapshot);
    if (!transaction || isProtected) continue;
    if (scope.hold.entries === 0) reportMisuse(scope, transaction, 'RELEASED_BEFORE_COMMIT', MESSAGES.afterRead);
    else updates.set(scope.hold, new Set([...openUpdates(scope.hold), transaction]));
  }
}

/** Call it when the last scope of a hold has ended. */
export function onRelease(scope: LockScope): void {
  for (const transaction of openUpdates(scope.hold)) {
    const message = transaction.beganAt < scope.enteredAt ? MESSAGES.inside : MESSAGES.unawaited;
    reportMisuse(scope, transaction, 'RELEASED_BEFORE_COMMIT', message);
  }
}

export function remember(transaction: Transaction, sql: string, isSelect: boolean): void {
  const history = histories.get(transaction);
  if (!history) histories.set(transaction, [[sql, isSelect]]);
  else if (history.length < MAX_HISTORY) history.push([sql, isSelect]);
}

/** Treats what a transaction has sent so far as sent under a scope. */
export function replay(transaction: Transaction, scope: LockScope): void {
  const { database } = transaction;
  if (!database) return;
  for (const [sql, isSelect] of histories.get(transaction) ?? []) {
    const effect = effectOf(sql, isSelect);
    if (effect === 'write') onWrite([scope], database, transaction, sql);
    else if (effect === 'read') for (const table of readTables(sql)) onRead({ scope, database }, table, transaction);
  }
}

function openUpdates(hold: Hold): readonly Transaction[] {
  return [...(updates.get(hold) ?? [])].filter(({ isSettled }) => !isSettled);
}
