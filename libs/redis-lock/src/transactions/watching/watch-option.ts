import type { LockScope } from '../../engine/holding/lock-scope.js';
import type { Warnings } from '../../shared/warnings.js';

/** The clients with `watchTransactions: false`, by their warnings. A data source doesn't belong to one client. */
export const unwatchedClients = new WeakSet<Warnings>();

export function isWatched({ hold }: LockScope): boolean {
  return !unwatchedClients.has(hold.owner.warnings);
}
