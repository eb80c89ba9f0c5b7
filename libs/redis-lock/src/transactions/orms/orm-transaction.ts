import { nextStep } from '../../engine/holding/logical-clock.js';
import type { MysqlTransaction, OrmFacts, Transaction } from '../holding/transaction.js';
import type { ByHandTransaction } from './by-hand-transaction.js';

/**
 * How the transactions of one ORM work. A `tx` is the object that the ORM gives the app for one transaction. `self` and
 * `args` are the `this` and the arguments of the ORM's method that has begun it.
 */
export interface OrmTransactions<Self = never, Tx = never> {
  /**
   * Set if `tx` has a method of its own that opens a savepoint, which then needs intercepting too: that method's name.
   */
  readonly nestsOn?: string;
  /** Whether a callback that returns no promise goes on until it calls `tx.commit()` or `tx.rollback()`. */
  readonly awaitsCommit?: true;
  /** Whether `tx` collects changes, and sends them later. */
  readonly defersWrites?: true;
  /** Returns the `tx` in which that method opens a savepoint. The default is `self`, as in `tx.transaction(…)`. */
  parent?(self: Self, args: readonly unknown[]): unknown;
  /** False if an option, such as MikroORM's `propagation`, has run the callback without a transaction. */
  isInTransaction?(tx: Tx): boolean;
  /** Called for each new `tx`, to intercept its commit and rollback if the watched class doesn't have those methods. */
  follow?(tx: Tx, followed: OrmTransaction, self: Self): void;
  /** Describes a transaction if it's on MySQL or MariaDB, without sending anything. */
  mysql?(tx: Tx, self: Self, args: never): MysqlTransaction | undefined;
}

/** The call of an ORM that has begun a transaction or savepoint. */
export interface Beginning {
  readonly tx: unknown;
  readonly self: object;
  readonly args: readonly unknown[];
}

/** How to end a transaction whose commit the application has called itself. */
export interface Ending {
  commit(): unknown;
  rollBack(refusal: unknown): unknown;
  /** Whether it can still commit after this error of its commit. */
  mayRetry?(error: unknown): boolean | undefined;
}

const byTx = new WeakMap<object, OrmTransaction>();

/** A transaction of an ORM, or one of its savepoints. */
export class OrmTransaction implements OrmFacts {
  /** Whether its callback has returned a promise. */
  isAsync = false;
  /** Whether the library has rolled it back in place of a commit. */
  isRefused = false;
  private readonly beganAt = nextStep();
  /** For MikroORM, whose `commit()` flushes first: whether that flush has succeeded, and the real commit has begun. */
  hasSentCommit = false;
  /** The commit that waits for the check of its locks, if there is one. */
  private delayedCommit: Promise<unknown> | undefined;

  /**
   * @param parent the one in which it's a savepoint. If the caller runs inside that, the two share their `transaction`.
   * Otherwise the savepoint has one of its own.
   */
  constructor(
    readonly transaction: Transaction,
    private readonly orm: OrmTransactions,
    private beginning: Beginning | undefined,
    readonly parent?: OrmTransaction,
  ) {
    if (!this.isSavepoint) transaction.orm = this;
    // A test's fake may pass no `tx`.
    const tx = beginning?.tx;
    if (tx === Object(tx)) this.addTx(tx as object);
  }

  /** Looks up a `tx`. If it has served several transactions, as a MongoDB session can, returns the last. */
  static of(tx: unknown): OrmTransaction | undefined {
    return byTx.get(tx as object);
  }

  addTx(tx: object): void {
    byTx.set(tx, this);
  }

  /** Whether it's a savepoint that shares its parent's {@link transaction}, and so can't end that. */
  get isSavepoint(): boolean {
    return this.parent?.transaction === this.transaction;
  }

  get outermost(): Transaction {
    return this.parent?.outermost ?? this.transaction;
  }

  get defersWrites(): boolean {
    return this.orm.defersWrites === true;
  }

  get mysql(): MysqlTransaction | undefined {
    if (this.parent || this.transaction.mayBeSavepoint) return this.parent?.mysql;
    const { tx, self, args } = this.beginning ?? {};
    try {
      return this.orm.mysql?.(tx as never, self as never, args as never);
    } catch {
      // It's a test's fake, or an unknown version of the ORM.
      return undefined;
    }
  }

  /**
   * Whether the application is calling `commit()` itself, so that the locks still have to be checked. When an ORM
   * commits after a callback, that has been done. If we have given up the locks of a transaction without a callback,
   * the app may still call `commit()` on it, and each such call must be refused.
   */
  get commitsByHand(): boolean {
    const { transaction } = this;
    const isDoomed = transaction.isFoundByTx && transaction.refusal !== undefined;
    return !this.isSavepoint && (transaction.is('working') || isDoomed);
  }

  /** Runs in place of the ORM's commit. */
  commit(ending: Ending): unknown {
    if (this.delayedCommit) return this.afterCommit(() => this.commit(ending));
    if (!this.commitsByHand) return ending.commit();
    const { transaction } = this;
    transaction.moveTo('committing');
    if (!transaction.mayRefuse) return this.sendCommit(ending);
    return (this.delayedCommit = transaction.verify().then(
      async () => this.sendCommit(ending),
      async (refusal: unknown) => this.refuseCommit(ending, refusal),
    ));
  }

  /** Runs in place of the ORM's rollback. */
  rollBack(send: () => unknown): unknown {
    const { transaction } = this;
    // The app hasn't awaited its `commit()`, and cleans up with `if (!tx.finished) tx.rollback()`. The transaction
    // looks unfinished only because we're still checking its locks, so skip the rollback if the commit succeeds.
    if (this.delayedCommit)
      return this.delayedCommit.then(
        () => undefined,
        () => this.rollBack(send),
      );
    // We have rolled back in place of the commit, and the app's `catch` block now rolls back too. The ORM would throw
    // for that, and hide why the commit was refused.
    if (this.isRefused) return Promise.resolve();
    const endsIt = transaction.isFoundByTx && !this.isSavepoint;
    // A commit that has been sent decides the outcome.
    if (endsIt && transaction.is('committing')) return send();
    this.onRolledBack();
    return endsIt ? Promise.try(send).finally(() => transaction.end()) : send();
  }

  /**
   * A commit is delayed while its locks are checked. An app that doesn't await it still expects it to be sent before
   * its next call, such as `endSession()`. So that call waits for it.
   */
  afterCommit(send: () => unknown): unknown {
    return this.delayedCommit ? this.delayedCommit.then(send, send) : send();
  }

  /**
   * `beginning` refers to the `tx`, which is our key in `byTx`. If the value in a `WeakMap` refers to its key, V8 frees
   * both only in a full garbage collection. So drop the reference.
   */
  onSettled(): void {
    this.beginning = undefined;
  }

  onCommitted(): void {
    if (!this.isSavepoint) this.transaction.settle(true);
  }

  onRolledBack(): void {
    if (!this.transaction.isSettled) this.transaction.rolledBackTo(this.beganAt);
  }

  private async refuseCommit(ending: Ending, refusal: unknown): Promise<never> {
    this.delayedCommit = undefined;
    this.transaction.moveTo('working');
    const undone = Promise.try(() => ending.rollBack(refusal));
    this.isRefused = true;
    await Promise.allSettled([undone]);
    throw refusal;
  }

  private async sendCommit(ending: Ending): Promise<unknown> {
    const { transaction } = this;
    this.delayedCommit = undefined;
    try {
      const result = await ending.commit();
      this.onCommitted();
      await transaction.end();
      return result;
    } catch (error) {
      if (transaction.isFoundByTx && !ending.mayRetry?.(error))
        await (transaction as ByHandTransaction).onCommitFailed();
      else transaction.moveTo('working');
      throw error;
    }
  }
}
