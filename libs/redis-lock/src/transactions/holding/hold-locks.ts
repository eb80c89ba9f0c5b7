import { runInTransaction } from './context.js';
import { Transaction } from './transaction.js';
import { LockArgumentError } from '../../shared/lock.errors.js';

/**
 * Holds every lock that's acquired inside `work` until `work` has settled. Wrap it around a database transaction, and
 * the next caller gets the lock only after the commit or rollback. A second call inside `work` re-enters the lock.
 * Nested in another `holdLocks`, it leaves its locks to the outer call. Permits of semaphores aren't held.
 *
 * Idempotent results and the success of tasks are stored once `work` has returned. If it throws, they aren't.
 * @param work gets a function to await right before the commit. That function checks with Redis, and throws
 * LockLostError if a lock was lost, unless its `onLost` is `'warn'`. A later loss is logged and emitted as `lost`.
 * @throws the work's error, unchanged. LockArgumentError if `work` isn't a function.
 * @example
 * ```ts
 * await holdLocks((verify) =>
 *   prisma.$transaction(async (tx) => {
 *     await orders.buy(tx, userId);
 *     await verify();
 *   }),
 * );
 * ```
 */
export async function holdLocks<T>(work: (verify: () => Promise<void>) => T | PromiseLike<T>): Promise<T> {
  if (typeof work !== 'function') throw new LockArgumentError('holdLocks: the work must be a function.', 'holdLocks');
  const transaction = new Transaction({ holdsLocks: true, mayBeSavepoint: true });
  // Resolved inside, because some ORMs return a thenable that only starts then.
  return runTransaction(transaction, async () => work(async () => transaction.verify()));
}

/**
 * Runs work that commits a transaction if it returns, and rolls it back if it throws.
 * @internal
 */
export async function runTransaction<T>(transaction: Transaction, work: () => Promise<T>): Promise<T> {
  try {
    const result = await runInTransaction(transaction, work);
    transaction.settle(true);
    return result;
  } finally {
    const ending = transaction.end();
    if (ending) await ending;
  }
}
