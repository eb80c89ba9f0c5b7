// A transaction with a callback is wrapped twice. `runTransaction` goes around the call that opens it, and `Attempts`
// around the callback, which a driver may run more than once.
import { NativePromise } from '../../shared/native-promise.js';
import { isThenable } from '../../shared/type-guards.js';
import { runInTransaction } from './context.js';
import { Enlistment, guardsOf } from './enlistment.js';
import type { Transaction } from './transaction.js';

export type Callback = (...args: never[]) => unknown;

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

/**
 * What to do before and after a callback. An error's stack has only ten frames, so these are steps instead of wrappers:
 * they aren't on the stack while the callback runs.
 */
export interface CallbackSteps {
  /** @returns a promise if the callback has to wait. This step is then repeated. */
  onStart(args: readonly unknown[]): Promise<unknown> | undefined;
  /** @returns what the callback's caller gets. */
  onReturn(result: unknown): unknown;
}

/** Returns the function to pass on in place of a transaction's callback. */
export function withSteps(steps: CallbackSteps, callback: Callback): (...args: unknown[]) => unknown {
  return function attempt(this: unknown, ...args): unknown {
    const wait = steps.onStart(args);
    return wait ? wait.then(() => attempt.apply(this, args)) : steps.onReturn(callback.apply(this, args as never[]));
  };
}

/** Makes each run of a callback an attempt of a transaction. */
export class Attempts implements CallbackSteps {
  constructor(private readonly transaction: Transaction) {}

  /** If a driver calls the callback again, it has rolled the previous attempt back. */
  onStart(): Promise<void> | undefined {
    const { transaction } = this;
    if (transaction.is('working') || transaction.is('committing')) return transaction.restart();
    beginWork(transaction);
    return undefined;
  }

  /** Passes the result on, unless the transaction must not commit. */
  onReturn(result: unknown): unknown {
    const { transaction } = this;
    // A synchronous driver, such as better-sqlite3, throws if it gets a promise.
    if (!isThenable(result)) {
      transaction.moveTo('committing');
      transaction.assertCanCommit();
      return result;
    }
    return NativePromise.resolve(result).then((value) => {
      transaction.moveTo('committing');
      return transaction.mayRefuse && !transaction.isCommitted ? transaction.verify().then(() => value) : value;
    });
  }
}

/** Notes that a transaction has begun. From now on, the loss of a lock around it prevents its commit. */
export function beginWork(transaction: Transaction): void {
  transaction.moveTo('working');
  for (const guard of guardsOf(undefined)) Enlistment.of(guard).require(transaction);
}
