import { errorMonitor, EventEmitter } from 'node:events';
import { time } from '../../shared/time.js';
import type { Transaction } from '../holding/transaction.js';
import type { QueryRunnerLike } from './typeorm-types.js';

/** The last transaction that was started by hand on each connection. */
const lastTransactions = new WeakMap<object, Transaction>();

/**
 * Ends a transaction when its connection closes. If the app forgets a runner and the database closes its connection,
 * TypeORM calls no hook, and the transaction's locks would be renewed forever. Never rejects.
 */
export async function endWithConnection(runner: QueryRunnerLike, transaction: Transaction): Promise<void> {
  const connection = await runner.connect().catch(() => undefined);
  if (!(connection instanceof EventEmitter)) return;
  if (!lastTransactions.has(connection)) endLastTransactionWith(connection);
  lastTransactions.set(connection, transaction);
}

function endLastTransactionWith(connection: EventEmitter): void {
  const end = (): void => {
    const transaction = lastTransactions.get(connection);
    // The reply to a `COMMIT` may have arrived in the same packet, and its hook must come first.
    if (transaction?.isOpen) void time.pause(1).then(async () => transaction.end());
  };
  // `errorMonitor` only observes. A listener for `error` would swallow an error that nobody else handles.
  connection.once('end', end).once(errorMonitor, end);
}
