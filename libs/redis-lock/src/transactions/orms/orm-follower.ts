import { types } from 'node:util';
import { isThenable } from '../../shared/type-guards.js';
import { announcedTransaction, callerTransactions, enterTransaction, runInTransaction } from '../holding/context.js';
import { guardsOf } from '../holding/enlistment.js';
import { learnLevels } from '../holding/old-snapshots.js';
import { Attempts, beginWork, runTransaction, withSteps, type CallbackSteps } from '../holding/run-transaction.js';
import { Transaction, type Database } from '../holding/transaction.js';
import { ByHandTransaction } from './by-hand-transaction.js';
import { intercept, ownerOf, type Interceptor, type Method } from './intercept.js';
import { OrmTransaction, type OrmTransactions } from './orm-transaction.js';
import { TraceLink } from './trace-link.js';

/** Follows the transactions that the clients of one class begin. */
export class OrmFollower {
  /**
   * A listener's wait is shortened if the pool is nearly full. These ORMs don't tell its size, so it counts as endless.
   */
  readonly database: Database = { poolSize: Infinity };

  constructor(readonly orm: OrmTransactions) {}

  /** For a method that runs a callback in a transaction. It calls the ORM directly, to add no further frame to the stack. */
  readonly withCallback: Interceptor = (original, self, args) => {
    const index = args.findIndex((each) => typeof each === 'function');
    if (index < 0) return original.apply(self, args);
    const call = new CallWithCallback(this, self, args);
    const context = call.attempts && enterTransaction(call.transaction);
    let result: unknown;
    try {
      result = original.apply(self, args.with(index, withSteps(call, args[index] as Method)));
    } finally {
      context?.dispose();
      // A synchronous driver, such as better-sqlite3, has finished.
      if (context && !isThenable(result)) void call.transaction.end();
    }
    return isThenable(result) ? call.untilEnded(result) : result;
  };

  /** Notes that a call without a callback has begun a transaction, or a savepoint. */
  beginByHand(tx: object, self: object, args: readonly unknown[]): void {
    const parent = OrmTransaction.of(this.orm.parent?.(self as never, args));
    if (parent?.transaction.isOpen) return this.follow(parent.transaction, tx, self, args, parent);
    const announced = announcedTransaction();
    const transaction = announced ?? new ByHandTransaction('byHand', this.database);
    if (!announced) beginWork(transaction);
    this.follow(transaction, tx, self, args);
  }

  /**
   * Like {@link beginByHand}, for an ORM on top of another one, as MikroORM is on Kysely. The transaction is announced
   * before `begin` runs, so that the inner ORM's interceptor doesn't create a second one.
   * @param begin resolves with whether it has begun one.
   */
  async openByHand(begin: () => Promise<boolean>, tx: object, self: object, args: readonly unknown[]): Promise<void> {
    const announced = announcedTransaction();
    const transaction = announced ?? new ByHandTransaction('byHand', this.database);
    if (!(await (announced ? begin() : runInTransaction(transaction, begin)))) return;
    if (!announced) beginWork(transaction);
    this.follow(transaction, tx, self, args);
  }

  follow(transaction: Transaction, tx: unknown, self: object, args: readonly unknown[], parent?: OrmTransaction): void {
    const { orm } = this;
    const followed = new OrmTransaction(transaction, orm, { tx, self, args }, parent);
    if (tx !== Object(tx)) return;
    if (orm.nestsOn) intercept(ownerOf(tx as object, orm.nestsOn), orm.nestsOn, this.withCallback);
    orm.follow?.(tx as never, followed, self as never);
  }
}

/** One call of an ORM's method that takes a callback. */
class CallWithCallback implements CallbackSteps {
  readonly transaction: Transaction;
  /** Undefined if the call joins a transaction that another one runs. */
  readonly attempts: Attempts | undefined;
  private readonly parentTx: unknown;
  private readonly parent: OrmTransaction | undefined;
  private readonly link = new TraceLink();
  /** What the callback runs in, unless that is the parent. */
  private followed: OrmTransaction | undefined;

  constructor(
    private readonly follower: OrmFollower,
    private readonly self: object,
    private readonly args: readonly unknown[],
  ) {
    const { orm, database } = follower;
    this.parentTx = orm.parent ? orm.parent(self as never, args) : self;
    const known = OrmTransaction.of(this.parentTx);
    const parent = (this.parent = known?.transaction.isOpen ? known : undefined);
    const isInParent = parent && callerTransactions().includes(parent.transaction);
    const joined = isInParent ? parent.transaction : announcedTransaction();
    const isSavepoint = parent ?? (orm.parent && this.parentTx);
    // A savepoint gets no `database`. With one, it would count as a second transaction on that database, and its calls
    // couldn't re-enter the locks that its parent keeps.
    const Kind = orm.awaitsCommit ? ByHandTransaction : Transaction;
    this.transaction = joined ?? (isSavepoint ? new Transaction('savepoint') : new Kind('orm', database));
    this.attempts = joined ? undefined : new Attempts(this.transaction);
  }

  onStart([tx]: readonly unknown[]): Promise<unknown> | undefined {
    const { follower, transaction, parent } = this;
    // A lock may have been taken outside the parent's context. MikroORM's injected manager leads into the parent without
    // an `await`, so the level that such a lock needs is asked for now.
    const learning = parent?.defersWrites ? learnLevels(guardsOf(undefined), [parent.transaction]) : undefined;
    const wait = learning ?? this.attempts?.onStart();
    // If the callback gets its parent's `tx`, the ORM has joined that transaction without a savepoint.
    if (wait || (parent && tx === this.parentTx && !this.attempts)) return wait;
    if (follower.orm.isInTransaction?.(tx as never) === false)
      return transaction === parent?.transaction ? undefined : void transaction.end();
    if (parent && tx === this.parentTx) transaction.orm = parent;
    else {
      follower.follow(transaction, tx, this.self, this.args, parent);
      this.followed = OrmTransaction.of(tx);
    }
    return undefined;
  }

  onReturn(result: unknown): unknown {
    const isAsync = isThenable(result);
    if (this.followed) this.followed.isAsync = isAsync;
    if (this.attempts && this.transaction instanceof ByHandTransaction) this.transaction.mayOnlyPassTx = !isAsync;
    const endsAttempt = this.transaction.isOpen && (isAsync || !this.follower.orm.awaitsCommit);
    return this.link.from(this.attempts && endsAttempt ? this.attempts.onReturn(result) : result);
  }

  /** Returns what the caller gets in place of the method's promise. */
  untilEnded(result: PromiseLike<unknown>): PromiseLike<unknown> {
    const linked = this.link.to(result.then.bind(result));
    const outcome = this.attempts
      ? runTransaction(this.transaction, async () => linked)
      : linked.catch((error: unknown) => {
          if (this.followed?.isSavepoint) this.followed.onRolledBack();
          throw error;
        });
    // If the ORM returns a promise of another library, the caller may use its extra methods. Its own `then` keeps the
    // class.
    const follow = (): Promise<unknown> => outcome;
    return types.isPromise(result) ? outcome : result.then(follow, follow);
  }
}
