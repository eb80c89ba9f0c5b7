// The rules that decide which transactions keep a lock, and which can undo its work. They have no side effects.

/** What the rules know of a transaction. `Transaction` explains each field. */
export interface TransactionFacts {
  readonly isOpen: boolean;
  readonly isExplicit: boolean;
  readonly mayBeSavepoint: boolean;
  readonly hidesStatements: boolean;
  readonly isFoundByTx: boolean;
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
  /** Whether the transaction visibly awaited the call. Its later calls must show that too, to re-enter the lock. */
  readonly isAwaited: boolean;
  /** What the work has done in the transaction. */
  use: 'none' | 'read' | 'change';
}

/** What the rules know of a lock, and of the work under it. */
export interface LockFacts<T extends TransactionFacts> {
  /** Those around the call come outermost first, and the others in the order of their first use. */
  readonly ties: readonly Tie<T>[];
  /**
   * Whether it's a plain or write lock. Its caller may write what depends on a read under it, such as the next invoice
   * number, after the call has returned. So a read is enough for a transaction to keep such a lock.
   */
  readonly protectsReads: boolean;
  readonly enteredAt: number;
  /** The step of the event whose listener made the call, or 0. */
  readonly eventStep: number;
  /** Whether the work has sent a statement, inside or outside a transaction. */
  readonly hasStatements: boolean;
  /** Whether one of those was a write. */
  readonly hasWritten: boolean;
}

/**
 * The transactions that a lock has to outlast. Only one keeps it at a time, and later calls must find that one to
 * re-enter. So the one that they find most easily comes last, and is asked first.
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

/** The transactions whose rollback undoes the work: those in which it has changed rows, and explicit ones around it. */
export function undoersOf<T extends TransactionFacts>(lock: LockFacts<T>): T[] {
  const explicit = tiesAround(lock).filter(({ transaction }, index, around) => {
    if (!transaction.isExplicit || (transaction.database && lock.hasWritten)) return false;
    return !around.slice(index + 1).some((inner) => commitsDespite(transaction, inner, lock));
  });
  return [...lock.ties.filter(({ use }) => use === 'change'), ...explicit].map(({ transaction }) => transaction);
}

/** Whether the commit of an inner transaction makes the work final, even if an explicit one around it fails. */
function commitsDespite(
  outer: TransactionFacts,
  { transaction, use }: Tie,
  lock: LockFacts<TransactionFacts>,
): boolean {
  if (transaction.mayBeSavepoint) return false;
  if (use === 'change' || (lock.hasWritten && !transaction.hidesStatements)) return true;
  // No write was seen in it, so the innermost explicit transaction decides. The exception is a `holdLocks` around one
  // of TypeORM: there we know that the work wrote nothing, so the outcome of `holdLocks` decides.
  return transaction.isExplicit && !(transaction.database && outer.mayBeSavepoint);
}

function tiesAround<T extends TransactionFacts>(lock: LockFacts<T>): Tie<T>[] {
  return lock.ties.filter((tie) => tie.kind === 'callback' || (tie.kind === 'mark' && !isWrongMark(tie, lock)));
}

/**
 * Code that has started several transactions by hand carries the mark of the last one, whichever of them a call uses.
 * So a mark is wrong if the work hasn't used its transaction, but has used another that began on that database before
 * the call.
 */
function isWrongMark(mark: Tie, { ties, enteredAt }: LockFacts<TransactionFacts>): boolean {
  const isOther = ({ transaction: { database, beganAt }, use }: Tie): boolean =>
    use !== 'none' && database === mark.transaction.database && beganAt < enteredAt;
  return mark.use === 'none' && ties.some(isOther);
}
