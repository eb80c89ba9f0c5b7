import { Enlistment, guardsRows } from '../holding/enlistment.js';
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { runningScopes } from '../../engine/holding/scope-context.js';
import { callerTransactions } from '../holding/context.js';
import type { Database, Transaction } from '../holding/transaction.js';
import { isPlainRead } from './sql-parsing.js';

const NONE: readonly Enlistment[] = [];

/** Ties a statement that the caller is about to send to the locks that guard it, and returns those locks. */
export function enlistStatement(
  database: Database,
  transaction: Transaction | undefined,
  sql: string,
  isSelect: boolean,
): readonly Enlistment[] {
  const running = runningScopes();
  if (running.length === 0 && !transaction?.entered.size) return NONE;
  const guards = guardsOf(running, transaction).map((scope) => Enlistment.of(scope));
  if (guards.length === 0) return NONE;
  const effect = isSelect ? (isPlainRead(sql) ? 'read' : 'query') : 'write';
  for (const guard of guards) guard.onStatement(database, transaction, effect, sql);
  if (transaction) {
    transaction.isStarterKnown ||= callerTransactions().openMarks.some(
      (mark) => mark.isPrivate && mark.transaction === transaction,
    );
  }
  return guards;
}

function guardsOf(running: readonly LockScope[], transaction: Transaction | undefined): LockScope[] {
  // A statement without a transaction matters only to a call that is inside one, or takes turns with one that may be.
  const scopes = running.filter((scope) => transaction ?? scope.parent ?? Enlistment.find(scope));
  // `acquire` sets no context, so its handle guards whatever the transaction around it sends.
  for (const scope of transaction?.entered ?? []) {
    if (scope.running && !scope.isCall && !scope.hold.settings.internal) scopes.push(scope);
  }
  return scopes.filter(({ hold }) => hold.owner.isEnabled && guardsRows(hold.settings));
}
