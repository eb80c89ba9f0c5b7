import type { Hold } from '../../engine/holding/hold.js';
import { labelOf } from '../../engine/model/key-name.js';
import type { TimeoutCause } from '../../shared/holder-messages.js';
import type { LockSettings } from '../../engine/model/settings.js';
import { modeOf } from '../../engine/model/shares.js';
import { Footprint, type Effect } from './footprint.js';
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { callerTransactions } from './context.js';
import { nextStep } from '../../engine/holding/logical-clock.js';
import type { Database, Transaction } from './transaction.js';
import { warnOfEarlyRelease } from './warnings.js';

/** Each write of a transaction is compared with this many of its `releasedReaders` at most. */
const MAX_READERS = 16;

const enlistments = new WeakMap<LockScope, Enlistment>();
/** How a hold is tied to the transaction that keeps it. Only with a callback are later calls sure to re-enter it. */
const keptBy = new WeakMap<Hold, 'callback' | 'mark' | 'statement'>();

/**
 * Explains a timeout by a transaction that keeps the lock: the caller may be part of that transaction without the
 * library knowing. May also log a warning.
 */
export function explainKeptByTransaction(hold: Hold | undefined): TimeoutCause | undefined {
  const tie = hold && keptBy.get(hold);
  if (!hold || !tie || tie === 'callback') return undefined;
  const text =
    'A transaction that this process started by hand keeps the lock until it ends. If this call is part of that ' +
    'transaction, wrap the transaction in holdLocks().';
  // No call can re-enter such a lock, and a 429 wouldn't show why.
  if (tie === 'statement') {
    hold.owner.warnings.warn('KEPT_BY_TRANSACTION', `Lock "${hold.key.text}": a call timed out. ${text}`, {
      once: labelOf(hold.key),
    });
  }
  return { text, isCertain: false };
}

/** Whether transactions matter to a lock. A semaphore limits concurrency, and guards no rows. */
export function guardsRows({ silent, share }: LockSettings): boolean {
  return !silent && modeOf(share) !== 'semaphore';
}

/**
 * Links a scope to the database transactions that it takes part in. Scopes that never meet a transaction have no
 * enlistment.
 */
export class Enlistment {
  footprint = new Footprint();
  /**
   * The transactions in which the scope was entered, outermost first: that of a private mark, then those with a
   * callback.
   */
  enclosing: readonly Transaction[] = [];
  /** The step at which the work returned, if that work is to be recorded. */
  returnedAt: number | undefined;
  /** Whether a warning has already reported that the lock doesn't outlast its transaction. */
  hasWarned = false;
  /** The transactions in whose callbacks the scope was entered. */
  private callbackTransactions: readonly Transaction[] = [];
  /** Those transactions, and all that the caller's marks point to. */
  private presumed: readonly Transaction[] = [];
  private endedAt = Infinity;
  /** The last call that re-entered the lock through this scope and sent statements. */
  private lastNestedCall: Enlistment | undefined;
  /** A transaction of the previous nested call, whose uncommitted changes this call's statements couldn't see. */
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

  /**
   * Ties a handle to a later transaction in which it's released. No statement has done so, because `acquire` sets no
   * async context.
   */
  static beforeRelease(scope: LockScope): void {
    const { hold, enteredAt, isKept } = scope;
    if (isKept || hold.settings.internal || !hold.owner.isEnabled || !guardsRows(hold.settings)) return;
    for (const transaction of callerTransactions().open) {
      if (transaction.beganAt > enteredAt) Enlistment.of(scope).footprint.add(transaction, 'query');
    }
  }

  /** Ties a scope that has just been entered to the transactions around its caller. */
  enter({ onLost }: LockSettings): void {
    this.callbackTransactions = callerTransactions().open;
    this.presumed = callerTransactions().presumed;
    for (const { entered } of this.presumed) entered.add(this.scope);
    const newest = callerTransactions().openMarks.at(-1);
    const started = newest?.isPrivate ? newest.transaction : undefined;
    if (started) started.isStarterKnown = true;
    this.enclosing = started ? [started, ...this.callbackTransactions] : this.callbackTransactions;
    for (const { holdsLocks, requiredHolds } of this.enclosing) {
      if (holdsLocks && onLost === 'throw') requiredHolds.add(this.scope.hold);
    }
  }

  /** Records a statement that is sent under the scope, inside or outside a transaction. */
  onStatement(database: Database, transaction: Transaction | undefined, effect: Effect, sql: string): void {
    if (transaction && !this.footprint.has(transaction)) this.join(transaction);
    this.footprint.add(transaction, effect, sql);
    for (const other of this.previousNestedCall?.footprint.transactions ?? []) {
      if (!other.isSettled && other.database === database && !this.isIn(other)) this.bypassed = other;
    }
  }

  /** Whether another holder of the lock may have committed changes since a step. */
  mayHaveChangedSince(step: number, transaction: Transaction): boolean {
    const { parent, enteredAt } = this.scope;
    if (!parent) return step < enteredAt;
    const previous = this.previousNestedCall;
    const isChanged = previous && !previous.isIn(transaction) && step < previous.committedAt;
    return isChanged || Enlistment.of(parent).mayHaveChangedSince(step, transaction);
  }

  /** The transactions that the lock has to outlast. The last one is the easiest for later calls to find. */
  get keepingTransactions(): Transaction[] {
    return [...this.footprint.transactions, ...this.enclosing].filter((each) => each.holdsLocks && each.isOpen);
  }

  /**
   * Handles the end of the scope. Returns whether a transaction keeps the lock.
   * @param reopen enters the hold again, as a replacement for the scope.
   */
  end(reopen: (scope: LockScope) => LockScope): boolean {
    const { scope, bypassed } = this;
    const { hold, parent } = scope;
    this.endedAt = nextStep();
    for (const { entered } of this.presumed) entered.delete(scope);
    if (parent && this.footprint.hasStatements) Enlistment.of(parent).lastNestedCall = this;
    if (hold.checkLoss()) return false;
    this.enclosing = this.enclosing.filter((each) => !this.isWrongMark(each));
    if (bypassed && !this.isIn(bypassed)) warnOfEarlyRelease(scope, bypassed, 'passed');
    const keeper = this.keepingTransactions.findLast((each) => !this.isKeptByParent(each));
    if (keeper) {
      const tie = this.callbackTransactions.includes(keeper)
        ? 'callback'
        : this.presumed.includes(keeper)
          ? 'mark'
          : 'statement';
      keptBy.set(hold, tie);
      keeper.keep(this.passTo(reopen(scope)));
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
    // An entity listener has no manager, so it uses another connection to read the rows that its transaction is about
    // to write.
    for (const { releasedReaders } of this.presumed) {
      if (releasedReaders.length < MAX_READERS)
        releasedReaders.push({ scope, reads: footprint.readsOutsideTransaction });
    }
  }

  private join(transaction: Transaction): void {
    const { hold, enteredAt } = this.scope;
    if (this.returnedAt === undefined) this.footprint.forgetEnded(enteredAt);
    // `enter` has already applied the options of the call, which may differ from those of the hold.
    if (transaction.beganAt > enteredAt || this.enclosing.includes(transaction)) return;
    if (transaction.holdsLocks && hold.settings.onLost === 'throw') transaction.requiredHolds.add(hold);
  }

  /**
   * Whether a mark points to the wrong transaction. Code that has started several transactions carries the mark of the
   * last one, whichever of them a call uses.
   */
  private isWrongMark(marked: Transaction): boolean {
    const { footprint, scope } = this;
    const isOther = ({ database, beganAt }: Transaction): boolean =>
      database === marked.database && beganAt < scope.enteredAt;
    return !this.isIn(marked) && footprint.transactions.some(isOther);
  }

  private isIn(transaction: Transaction): boolean {
    return this.footprint.has(transaction) || this.callbackTransactions.includes(transaction);
  }

  /** The nested call that ran before this one, if this is a nested call. */
  private get previousNestedCall(): Enlistment | undefined {
    return this.scope.parent && enlistments.get(this.scope.parent)?.lastNestedCall;
  }

  /** The step from which all changes of this scope were visible to others. */
  private get committedAt(): number {
    const settled = this.footprint.transactions.filter(({ isSettled }) => isSettled);
    return Math.max(this.endedAt, ...settled.map(({ settledAt }) => settledAt));
  }

  /** Whether the parent scope was entered in the same transaction, and so keeps the lock until the transaction ends. */
  private isKeptByParent(transaction: Transaction): boolean {
    const { parent, hold } = this.scope;
    if (!parent) return false;
    if (transaction.scopesOf(hold.key.text).includes(parent)) return true;
    const keepers = enlistments.get(parent)?.keepingTransactions;
    return parent.running && parent.enteredAt > transaction.beganAt && keepers?.includes(transaction) === true;
  }

  private passTo(scope: LockScope): LockScope {
    const { footprint, enclosing, callbackTransactions, hasWarned } = this;
    const lastNestedCall = footprint.hasStatements ? this : this.lastNestedCall;
    Object.assign(Enlistment.of(scope), { footprint, enclosing, callbackTransactions, hasWarned, lastNestedCall });
    return scope;
  }
}
