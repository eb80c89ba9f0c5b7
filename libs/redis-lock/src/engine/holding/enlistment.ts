import type { LockSettings } from '../model/settings.js';
import { modeOf } from '../model/shares.js';
import { Footprint, type Effect } from './statement-footprint.js';
import type { LockScope } from './lock-scope.js';
import { openMarks, openTransactions, presumedTransactions } from './scope-context.js';
import { nextStep } from './logical-clock.js';
import type { Database, Transaction } from './transaction.js';
import { warnOfEarlyRelease } from './transaction-warnings.js';

/** Each write of a transaction is compared with this many of its `releasedReaders` at most. */
const MAX_READERS = 16;

const enlistments = new WeakMap<LockScope, Enlistment>();

/** Whether transactions matter to a lock. A semaphore limits concurrency, and guards no rows. */
export function guardsRows({ silent, share }: LockSettings): boolean {
  return !silent && modeOf(share) !== 'semaphore';
}

/** What one entry into a lock has to do with database transactions. Only a scope that meets one has it. */
export class Enlistment {
  footprint = new Footprint();
  /** The transactions that it was entered in, outermost first: that of a private mark, and those with a callback. */
  enclosing: readonly Transaction[] = [];
  /** When its work returned, if that work is to be recorded. */
  returnedAt: number | undefined;
  /** Whether a warning has already said that it doesn't outlast its transaction. */
  hasWarned = false;
  /** The transactions in whose callbacks it was entered. */
  private around: readonly Transaction[] = [];
  /** The same, with all that marks lead to. */
  private presumed: readonly Transaction[] = [];
  private endedAt = Infinity;
  /** The last call that re-entered the lock through this scope and sent statements. */
  private lastNestedCall: Enlistment | undefined;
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

  /** Ties a handle that is released inside a later transaction to it. `acquire` sets no context, so no statement has. */
  static beforeRelease(scope: LockScope): void {
    const { hold, enteredAt, isKept } = scope;
    if (isKept || hold.settings.internal || !hold.owner.isEnabled || !guardsRows(hold.settings)) return;
    for (const transaction of openTransactions()) {
      if (transaction.beganAt > enteredAt) Enlistment.of(scope).footprint.add(transaction, 'query');
    }
  }

  /** Ties a scope that has just been entered to the transactions around its caller. */
  enter({ onLost }: LockSettings): void {
    this.around = openTransactions();
    this.presumed = presumedTransactions();
    for (const { entered } of this.presumed) entered.add(this.scope);
    const newest = openMarks().at(-1);
    const started = newest?.isPrivate ? newest.transaction : undefined;
    if (started) started.isStarterKnown = true;
    this.enclosing = started ? [started, ...this.around] : this.around;
    for (const { holdsLocks, requiredHolds: needed } of this.enclosing) {
      if (holdsLocks && onLost === 'throw') needed.add(this.scope.hold);
    }
  }

  /** A statement is being sent under the scope, in a transaction or without one. */
  onStatement(database: Database, transaction: Transaction | undefined, effect: Effect, sql: string): void {
    if (transaction && !this.footprint.has(transaction)) this.join(transaction);
    this.footprint.add(transaction, effect, sql);
    for (const other of this.previousNestedCall?.footprint.transactions ?? []) {
      if (!other.isSettled && other.database === database && !this.isIn(other)) this.bypassed = other;
    }
  }

  /** Whether another holder of the lock may have committed changes since a step. */
  mayHaveChangedSince(step: number, transaction: Transaction): boolean {
    const { parent: through, enteredAt } = this.scope;
    if (!through) return step < enteredAt;
    const previous = this.previousNestedCall;
    const isChanged = previous && !previous.isIn(transaction) && step < previous.committedAt;
    return isChanged || Enlistment.of(through).mayHaveChangedSince(step, transaction);
  }

  /** The transactions that the lock has to outlast. The last one is the easiest for later calls to find. */
  get keepingTransactions(): Transaction[] {
    return [...this.footprint.transactions, ...this.enclosing].filter((each) => each.holdsLocks && each.isOpen);
  }

  /**
   * The scope has ended. Returns whether a transaction keeps the lock.
   * @param reopen enters the hold again, in the place of the scope.
   */
  end(reopen: () => LockScope): boolean {
    const { scope, bypassed } = this;
    const { hold, parent: through } = scope;
    this.endedAt = nextStep();
    for (const { entered } of this.presumed) entered.delete(scope);
    if (through && this.footprint.hasStatements) Enlistment.of(through).lastNestedCall = this;
    if (hold.checkLoss()) return false;
    this.enclosing = this.enclosing.filter((each) => !this.isWrongMark(each));
    if (bypassed && !this.isIn(bypassed)) warnOfEarlyRelease(scope, bypassed, 'passed');
    const keeper = this.keepingTransactions.findLast((each) => !this.isKeptByParent(each));
    if (keeper) {
      hold.keptBy = this.around.includes(keeper) ? 'callback' : this.presumed.includes(keeper) ? 'mark' : 'statement';
      keeper.keep(this.passTo(reopen()));
      return true;
    }
    if (hold.entries === 0 && !this.hasWarned) this.warnIfReleasedEarly();
    return false;
  }

  private warnIfReleasedEarly(): void {
    const { scope, footprint } = this;
    const open = footprint.transactions.filter(({ isSettled }) => !isSettled);
    for (const each of open) warnOfEarlyRelease(scope, each, each.beganAt < scope.enteredAt ? 'inside' : 'unawaited');
    if (open.length > 0 || footprint.hasWritten || footprint.readsOutsideTransaction.length === 0) return;
    // An entity listener has no manager, so it reads through the pool what its transaction is about to write.
    for (const { releasedReaders } of this.presumed) {
      if (releasedReaders.length < MAX_READERS)
        releasedReaders.push({ scope, reads: footprint.readsOutsideTransaction });
    }
  }

  private join(transaction: Transaction): void {
    const { hold, enteredAt } = this.scope;
    if (this.returnedAt === undefined) this.footprint.forgetEnded(enteredAt);
    // `enter` has already gone by the options of the call, which may differ from those of the hold.
    if (transaction.beganAt > enteredAt || this.enclosing.includes(transaction)) return;
    if (transaction.holdsLocks && hold.settings.onLost === 'throw') transaction.requiredHolds.add(hold);
  }

  /** Code that has started several transactions has the mark of the last one, whichever of them a call uses. */
  private isWrongMark(marked: Transaction): boolean {
    const { footprint, scope } = this;
    const isOther = ({ database, beganAt }: Transaction): boolean =>
      database === marked.database && beganAt < scope.enteredAt;
    return !this.isIn(marked) && footprint.transactions.some(isOther);
  }

  private isIn(transaction: Transaction): boolean {
    return this.footprint.has(transaction) || this.around.includes(transaction);
  }

  /** The call that had the turn before this one, if this is a nested call. */
  private get previousNestedCall(): Enlistment | undefined {
    return this.scope.parent && enlistments.get(this.scope.parent)?.lastNestedCall;
  }

  /** When others could first see all that it has changed. */
  private get committedAt(): number {
    const settled = this.footprint.transactions.filter(({ isSettled }) => isSettled);
    return Math.max(this.endedAt, ...settled.map(({ settledAt }) => settledAt));
  }

  /** A parent that was entered in the same transaction sees to it that the lock lasts. */
  private isKeptByParent(transaction: Transaction): boolean {
    const { parent: through, hold } = this.scope;
    if (!through) return false;
    if (transaction.scopesOf(hold.key.text).includes(through)) return true;
    const keepers = enlistments.get(through)?.keepingTransactions;
    return through.running && through.enteredAt > transaction.beganAt && keepers?.includes(transaction) === true;
  }

  private passTo(scope: LockScope): LockScope {
    this.scope.passTo(scope);
    const { footprint, enclosing, around, hasWarned } = this;
    const lastNestedCall = footprint.hasStatements ? this : this.lastNestedCall;
    Object.assign(Enlistment.of(scope), { footprint, enclosing, around, hasWarned, lastNestedCall: lastNestedCall });
    return scope;
  }
}
