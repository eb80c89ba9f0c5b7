import type { LockScope } from '../../engine/holding/lock-scope.js';
import { applies } from '../../engine/model/purposes.js';
import { callerTransactions } from '../holding/context.js';
import { Enlistment, guardsOf } from '../holding/enlistment.js';
import { effectOf, hasPlainRead, writtenTable } from '../sql-parsing.js';
import { assertSeesPreviousCall } from './earlier-holders.js';
import type { RunnerTransaction } from './runner-transaction.js';
import type { SqlDatabase } from './sql-database.js';
import type { QueryRunnerLike } from './typeorm-types.js';

/**
 * Ties a statement to the locks that guard it, and returns those that guard its rows. Even after a read, and even on
 * another connection, a transaction keeps a plain lock or a write lock, because it may write what depends on that read.
 * @throws LockLostError for a write, LockTransactionError for a read.
 */
export function enlistStatement(
  { database, isExplicit }: { readonly database: SqlDatabase; readonly isExplicit: boolean },
  runner: QueryRunnerLike,
  transaction: RunnerTransaction | undefined,
  sql: string,
  isSelect: boolean,
): readonly LockScope[] {
  const guards = guardsOf(transaction, isExplicit);
  if (guards.length === 0) return guards;
  if (!isSelect) transaction?.written.add(writtenTable(sql));
  if (transaction) {
    // With SQLite, all callers share one runner, so a statement can land in another caller's transaction. That
    // transaction must not keep the lock: this caller is outside it, and its next call couldn't re-enter.
    const isInside = callerTransactions().open.includes(transaction);
    if (!isInside && !isExplicit && (transaction.isShared ??= database.isShared(runner))) return [];
  }
  const effect = effectOf(sql, isSelect);
  const watched = guards.filter(({ settings }) => settings.watchTransactions);
  if (transaction) transaction.guardedBy ??= watched[0]?.hold.key.text;
  const rowGuards = watched.filter(({ settings }) => applies('guardsReads', settings));
  if (isSelect && hasPlainRead(sql))
    for (const guard of rowGuards) assertSeesPreviousCall(guard, database, transaction, sql);
  for (const guard of guards) Enlistment.of(guard).onStatement(transaction, effect);
  if (effect === 'write') for (const guard of watched) Enlistment.of(guard).assertMayWrite();
  if (transaction && !transaction.isStarterKnown) {
    const { openMarks } = callerTransactions();
    transaction.isStarterKnown = openMarks.some((mark) => mark.isPrivate && mark.transaction === transaction);
  }
  return rowGuards;
}
