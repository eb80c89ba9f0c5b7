// The rules that decide which transactions keep a lock, and which can undo its work. They have no side effects.

/** What the rules know of a transaction. */
export interface TransactionFacts {
  readonly isOpen: boolean;
  /** Whether the app has asked it to keep every lock, with `holdLocks` or `holdLocksUntilCommit`. */
  readonly isExplicit: boolean;
  /** Whether it may be nested in another one, whose rollback would undo it. That includes every `holdLocks`. */
  readonly mayBeSavepoint: boolean;
  /** Whether it belongs to another ORM than TypeORM, whose SQL we can't see. */
  readonly hidesStatements: boolean;
  /** Whether it has no callback, so that only a call which is handed its `tx` knows of it. */
  readonly isFoundByTx: boolean;
  /** Its connection pool. Of the explicit transactions, only those of TypeORM have one. */
  readonly database?: object | undefined;
  readonly beganAt: number;
}

/** What links the work under a lock to one transaction. */
export interface Tie<T extends TransactionFacts = TransactionFacts> {
  readonly transaction: T;
  /**
   * `callback`: the lock was taken in the transaction's callback. `mark`: it seems to have been taken by the code that
   * started the transaction by hand. `statement`: only a statement under the lock has led to it.
   */
  readonly kind: 'callback' | 'mark' | 'statement';
  /**
   * Whether the async stack trace showed the transaction's callback awaiting the call. If so, a later call re-enters
   * the kept lock only if that shows for it too, which keeps timers and listeners out.
   */
  readonly isAwaited: boolean;
  /** What the work has done in the transaction. */
  use: 'none' | 'read' | 'change';
}

/** What the rules know of a lock, and of the work under it. */
export interface LockFacts<T extends TransactionFacts> {
  /** In the order in which they were made. So those of the kinds `callback` and `mark` come first, outermost first. */
  readonly ties: readonly Tie<T>[];
  /**
   * Whether it's a plain or write lock. Its caller may write what depends on a read under it, such as the next invoice
   * number, after the call has returned. So a read is enough for a transaction to keep such a lock.
   */
  readonly protectsReads: boolean;
  readonly enteredAt: number;
  /** If a listener of the app's event emitter made the call, the step at which that event was emitted. Otherwise 0. */
  readonly eventStep: number;
  /** Whether the work has sent a statement, inside or outside a transaction. */
  readonly hasStatements: boolean;
  /** Whether one of those was a write. */
  readonly hasWritten: boolean;
}

/**
 * The transactions that a lock has to outlast. The last one keeps it first, and passes it on when it ends. A later call
 * can re-enter only if it knows of the current keeper. Every call in a callback knows of that transaction, so the
 * innermost one with a callback comes last.
 */
export function keepersOf<T extends TransactionFacts>(lock: LockFacts<T>): T[] {
  const ties = [...lock.ties.filter(({ kind }) => kind === 'statement'), ...tiesAround(lock)];
  const keepers = ties.filter((tie) => keeps(tie, lock)).map(({ transaction }) => transaction);
  return keepers.sort((a, b) => Number(b.isFoundByTx) - Number(a.isFoundByTx));
}

function keeps(tie: Tie, lock: LockFacts<TransactionFacts>): boolean {
  const { transaction, kind, use } = tie;
  if (!transaction.isOpen) return false;
  if (transaction.isExplicit || use === 'change') return true;
  if (!lock.protectsReads) return false;
  if (use === 'read' || mayUseUnseen(tie, lock)) return true;
  // The work has only read, on another connection, such as the last invoice number. The transaction around the call may
  // still write what depends on that read.
  return kind !== 'statement' && lock.hasStatements && !lock.hasWritten;
}

/**
 * Whether the work may send statements that we can't see: it was called in the callback of a transaction that hides
 * them. An event's listener doesn't count as using its emitter's transaction just because it runs in that callback.
 */
export function mayUseUnseen({ transaction, kind }: Tie, { eventStep }: { readonly eventStep: number }): boolean {
  return kind === 'callback' && transaction.hidesStatements && eventStep < transaction.beganAt;
}

/**
 * The transactions whose rollback undoes the work: those in which it has changed rows, and the explicit ones around it.
 * An explicit one is exempt if the work's writes are known to have gone elsewhere.
 */
export function undoersOf<T extends TransactionFacts>(lock: LockFacts<T>): T[] {
  const explicit = tiesAround(lock).filter(({ transaction }, index, around) => {
    if (!transaction.isExplicit || (transaction.database && lock.hasWritten)) return false;
    return !around.slice(index + 1).some((inner) => commitsDespite(transaction, inner, lock));
  });
  return [...lock.ties.filter(({ use }) => use === 'change'), ...explicit].map(({ transaction }) => transaction);
}

/**
 * Whether the commit of an inner transaction makes the work final, even if an explicit one around it fails afterwards,
 * as when the function in `holdLocks` throws after its transaction.
 */
function commitsDespite(
  outer: TransactionFacts,
  { transaction, use }: Tie,
  lock: LockFacts<TransactionFacts>,
): boolean {
  if (transaction.mayBeSavepoint) return false;
  if (use === 'change' || (lock.hasWritten && !transaction.hidesStatements)) return true;
  // No write was seen in it, so it counts only if it's explicit too. The exception is `holdLocks(() =>
  // dataSource.transaction(…))`. TypeORM would have shown a write, so its commit has made nothing final, and the work
  // counts as done only if `holdLocks` succeeds.
  return transaction.isExplicit && !(transaction.database && outer.mayBeSavepoint);
}

function tiesAround<T extends TransactionFacts>(lock: LockFacts<T>): Tie<T>[] {
  return lock.ties.filter((tie) => tie.kind === 'callback' || (tie.kind === 'mark' && !isWrongMark(tie, lock)));
}

/**
 * Starting a transaction on a query runner leaves a `Mark` in the caller's async context. After starting several, only
 * the last one's mark counts, whichever of them a call uses. So a mark is wrong if the work hasn't used its
 * transaction, but has used another that began on that database before the call.
 */
function isWrongMark(mark: Tie, { ties, enteredAt }: LockFacts<TransactionFacts>): boolean {
  const isOther = ({ transaction: { database, beganAt }, use }: Tie): boolean =>
    use !== 'none' && database === mark.transaction.database && beganAt < enteredAt;
  return mark.use === 'none' && ties.some(isOther);
}
