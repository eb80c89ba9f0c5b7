import { labelOf } from '../common/key-name.js';
import type { LockSettings } from '../common/settings.js';
import { modeOf } from '../common/shares.js';
import type { LockScope } from './lock-scope.js';
import { openMarks, openTransactions, presumedTransactions } from './scope.js';
import { nextStep } from './steps.js';
import type { Database, Transaction } from './transaction.js';
import {
  recordedBeforeCommit,
  releasedBeforeCommit,
  staleSnapshot,
  type TransactionWarning,
} from './transaction-warnings.js';

const enlistments = new WeakMap<LockScope, Enlistment>();

/** Whether transactions matter to a lock. A semaphore limits concurrency, and guards no rows. */
export function guardsRows({ silent, share }: LockSettings): boolean {
  return !silent && modeOf(share) !== 'semaphore';
}

/** What one entry into a lock has to do with database transactions. Only a scope that meets one has it. */
export class Enlistment {
  /** The transactions that its work is part of, so that a rollback undoes it. */
  readonly transactions = new Set<Transaction>();
  /** When its work returned, if that work is to be recorded. */
  returnedAt: number | undefined;
  /** The transactions in whose callbacks it was entered, outermost first. */
  private around: readonly Transaction[] = [];
  /** The transaction that its caller seems to have started last, if any. It keeps the lock even without a statement. */
  private started: readonly Transaction[] = [];
  private presumed: readonly Transaction[] = [];
  private hasStatements = false;
  private hasWarnedOfRecord = false;
  private endedAt = Infinity;
  /** The last call that re-entered the lock through this scope and sent statements. */
  private lastTurn: Enlistment | undefined;
  /** A transaction of the call before it, whose uncommitted changes this call's statements couldn't see. */
  private bypassed: Transaction | undefined;

  private constructor(readonly scope: LockScope) {}

  static of(scope: LockScope): Enlistment {
    let enlistment = enlistments.get(scope);
    if (!enlistment) enlistments.set(scope, (enlistment = new Enlistment(scope)));
    return enlistment;
  }

  static find(scope: LockScope): Enlistment | undefined {
    return enlistments.get(scope);
  }

  /** No work was done under the scope, so no transaction keeps it. */
  static cancel(scope: LockScope): void {
    for (const { entered } of enlistments.get(scope)?.presumed ?? []) entered.delete(scope);
    enlistments.delete(scope);
  }

  /** Ties a scope that has just been entered to the transactions around its caller. */
  enter({ onLost }: LockSettings): void {
    this.around = openTransactions();
    const newest = openMarks().at(-1);
    this.started = newest?.isStart && newest.transaction ? [newest.transaction] : [];
    this.presumed = presumedTransactions();
    for (const { entered } of this.presumed) entered.add(this.scope);
    for (const transaction of this.started) transaction.isStarterKnown = true;
    for (const { holdsLocks, needed } of [...this.around, ...this.started]) {
      if (holdsLocks && onLost === 'throw') needed.add(this.scope.hold);
    }
    // What happens in a transaction that is only watched is known from its statements.
    for (const transaction of this.around.filter(({ holdsLocks }) => holdsLocks).reverse()) {
      this.transactions.add(transaction);
      if (!transaction.mayBeSavepoint) break;
    }
  }

  /** A statement is being sent under the scope, in a transaction or without one. */
  onStatement(database: Database, transaction: Transaction | undefined): void {
    this.hasStatements = true;
    if (transaction && !this.transactions.has(transaction)) this.join(transaction);
    for (const other of this.previousTurn?.transactions ?? []) {
      if (!other.isSettled && other.database === database && !this.isIn(other)) this.bypassed = other;
    }
  }

  /** Whether another holder of the lock may have committed changes since a step. */
  mayHaveChangedSince(step: number, transaction: Transaction): boolean {
    const { through, enteredAt } = this.scope;
    if (!through) return step < enteredAt;
    const previous = this.previousTurn;
    const isChanged = previous && !previous.isIn(transaction) && step < previous.committedAt;
    return isChanged || Enlistment.of(through).mayHaveChangedSince(step, transaction);
  }

  /** Whether a rollback has undone its work. One that began and ended inside the work is the work's own business. */
  get isRolledBack(): boolean {
    const steps = [this.scope.enteredAt, this.returnedAt ?? 0];
    return [...this.transactions].some((each) => steps.some((step) => each.hasRolledBack(step)));
  }

  /**
   * The scope has ended. Returns whether a transaction keeps the lock.
   * @param reopen enters the hold again, in the place of the scope.
   */
  end(reopen: () => LockScope): boolean {
    const { scope, bypassed } = this;
    const { hold, through } = scope;
    this.endedAt = nextStep();
    for (const { entered } of this.presumed) entered.delete(scope);
    if (through && this.hasStatements) Enlistment.of(through).lastTurn = this;
    if (hold.checkLoss()) return false;
    if (bypassed && !this.isIn(bypassed)) this.warn(releasedBeforeCommit(scope, 'passed'), bypassed);
    const keeper = this.keepers.findLast((each) => !this.isKeptByParent(each));
    if (keeper) {
      hold.isKeptWithoutCallback = !this.around.includes(keeper);
      keeper.keep(this.passTo(reopen()));
      return true;
    }
    // One warning is enough for one mistake.
    if (hold.entries > 0 || this.hasWarnedOfRecord) return false;
    for (const open of this.transactions) {
      if (open.isSettled) continue;
      this.warn(releasedBeforeCommit(scope, open.beganAt < scope.enteredAt ? 'inside' : 'unawaited'), open);
    }
    return false;
  }

  /** Warns that a read in the transaction came from a snapshot that is older than the lock. */
  warnOfSnapshot(transaction: Transaction): void {
    this.warn(staleSnapshot(this.scope), transaction);
  }

  /**
   * Warns that its work is recorded although the transaction can still roll back.
   * @throws LockWarningError
   */
  warnOfRecord(transaction: Transaction): void {
    this.hasWarnedOfRecord = true;
    const error = this.warn(recordedBeforeCommit(this.scope), transaction);
    if (error) throw error;
  }

  /** A warning that is set to `'throw'` fails the call, and also the commit, because a handle's release never throws. */
  private warn({ code, message }: TransactionWarning, transaction: Transaction): Error | undefined {
    const { hold, caller } = this.scope;
    const error = hold.owner.warnings.report(code, message, { once: caller?.name ?? labelOf(hold.key) });
    transaction.misuse ??= error;
    if (!hold.settings.internal) this.scope.misuse ??= error;
    return error;
  }

  private join(transaction: Transaction): void {
    const { hold, enteredAt } = this.scope;
    // A leader's scope sees any number of transactions.
    for (const each of this.returnedAt === undefined ? this.transactions : []) {
      if (each.isSettled && each.beganAt > enteredAt) this.transactions.delete(each);
    }
    this.transactions.add(transaction);
    if (transaction === this.bypassed) this.bypassed = undefined;
    // `enter` has already gone by the options of the call, which may differ from those of the hold.
    if (transaction.beganAt > enteredAt || [...this.around, ...this.started].includes(transaction)) return;
    if (transaction.holdsLocks && hold.settings.onLost === 'throw') transaction.needed.add(hold);
  }

  private isIn(transaction: Transaction): boolean {
    return this.transactions.has(transaction) || this.around.includes(transaction);
  }

  /** The call that had the turn before this one, if this is a nested call. */
  private get previousTurn(): Enlistment | undefined {
    return this.scope.through && enlistments.get(this.scope.through)?.lastTurn;
  }

  /** When others could first see all that it has changed. */
  private get committedAt(): number {
    return Math.max(
      this.endedAt,
      ...[...this.transactions].filter((each) => each.isSettled).map((each) => each.settledAt),
    );
  }

  /** The transactions that the lock has to outlast. The last one is the easiest for later calls to find. */
  private get keepers(): Transaction[] {
    return [...this.transactions, ...this.started, ...this.around].filter((each) => each.holdsLocks && each.isOpen);
  }

  /** A parent that was entered in the same transaction sees to it that the lock lasts. */
  private isKeptByParent(transaction: Transaction): boolean {
    const { through, hold } = this.scope;
    if (!through) return false;
    if (transaction.scopesOf(hold.key.text).includes(through)) return true;
    const keepers = enlistments.get(through)?.keepers;
    return through.running && through.enteredAt > transaction.beganAt && keepers?.includes(transaction) === true;
  }

  private passTo(scope: LockScope): LockScope {
    this.scope.passTo(scope);
    const successor = Enlistment.of(scope);
    for (const transaction of this.transactions) successor.transactions.add(transaction);
    successor.around = this.around;
    successor.started = this.started;
    successor.lastTurn = this.hasStatements ? this : this.lastTurn;
    return scope;
  }
}
