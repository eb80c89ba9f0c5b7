import { NativePromise } from '../../shared/native-promise.js';
import { isThenable } from '../../shared/type-guards.js';
import { runInTransaction } from './context.js';
import { Enlistment, guardsOf } from './enlistment.js';
import type { Transaction } from './transaction.js';

/** Runs work that commits a transaction if it returns, and rolls it back if it throws. */
export function runTransaction<T>(transaction: Transaction, work: () => Promise<T>): Promise<T> {
  const run = async (): Promise<T> => {
    try {
      const result = await runInTransaction(transaction, work);
      transaction.settle(true);
      return result;
    } finally {
      const ending = transaction.end();
      if (ending) await ending;
    }
  };
  transaction.awaiter = run;
  return run();
}

/** Runs a transaction's callback, and verifies its locks before the commit. */
export function runAttempt(transaction: Transaction, work: () => unknown): unknown {
  return beginAttempt(transaction)?.then(() => runAttempt(transaction, work)) ?? endAttempt(transaction, work());
}

/**
 * Ties a transaction's callback to the locks around it. If a driver calls the callback again, it has rolled the previous
 * attempt back. This then ends that attempt instead: call it again once its promise has resolved.
 */
export function beginAttempt(transaction: Transaction): Promise<void> | undefined {
  if (transaction.phase === 'working' || transaction.phase === 'committing') return transaction.restart();
  transaction.phase = 'working';
  for (const guard of guardsOf(undefined)) Enlistment.of(guard).require(transaction);
  return undefined;
}

/** Passes on the result of a transaction's callback, unless the transaction must not commit. */
export function endAttempt(transaction: Transaction, result: unknown): unknown {
  // A synchronous driver, such as better-sqlite3, throws if it gets a promise.
  if (!isThenable(result)) {
    transaction.assertCanCommit();
    return result;
  }
  return NativePromise.resolve(result).then((value) => {
    transaction.phase = 'committing';
    return transaction.mayRefuse && !transaction.isCommitted ? transaction.verify().then(() => value) : value;
  });
}
