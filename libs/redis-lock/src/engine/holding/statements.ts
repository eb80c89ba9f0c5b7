import { Enlistment, guardsRows } from './enlistment.js';
import type { LockScope } from './lock-scope.js';
import { openMarks, runningScopes } from './scope.js';
import type { Database, Transaction } from './transaction.js';

const NONE: readonly Enlistment[] = [];

/** Ties a statement that the caller is about to send to the locks that guard it, and returns those. */
export function enlistStatement(database: Database, transaction: Transaction | undefined): readonly Enlistment[] {
  const running = runningScopes();
  if (running.length === 0 && !transaction?.entered.size) return NONE;
  const guards = guardsOf(running, transaction).map((scope) => Enlistment.of(scope));
  for (const guard of guards) guard.onStatement(database, transaction);
  if (transaction && guards.length > 0) {
    transaction.isStarterKnown ||= openMarks().some((mark) => mark.isStart && mark.transaction === transaction);
  }
  return guards;
}

function guardsOf(running: readonly LockScope[], transaction: Transaction | undefined): LockScope[] {
  // Without a transaction, only a call that takes turns with others can miss uncommitted changes.
  const scopes = running.filter(({ through }) => transaction ?? through);
  // `acquire` sets no context, so its handle guards whatever the transaction around it sends.
  for (const scope of transaction?.entered ?? []) {
    if (scope.running && !scope.isCall && !scope.hold.settings.internal) scopes.push(scope);
  }
  return scopes.filter(({ hold }) => hold.owner.isEnabled && guardsRows(hold.settings));
}
