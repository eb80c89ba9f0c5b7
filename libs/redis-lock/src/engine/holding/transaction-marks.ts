import type { Transaction } from './transaction.js';

/**
 * Shows that the running code has created a database connection, or started a transaction on one by hand. Such a
 * transaction has no callback to put a context around, yet a second call in it must re-enter the locks that it keeps.
 * So a mark is added to the caller's own context. From there it also reaches whatever the caller's caller starts in the
 * same step. That's why such a mark only lets a call re-enter, and statements show whether that was right.
 */
export interface Mark {
  /** The transaction that is open there now. */
  readonly transaction: Transaction | undefined;
  /** Whether it was left after an `await`, and so reaches only the code that started the transaction. */
  readonly isPrivate: boolean;
  /** Whether it can never lead to a transaction again. */
  readonly isExpired: boolean;
}

/** How many marks a context remembers. */
const MAX_MARKS = 8;

/** Adds a mark, and drops old ones: a loop that never awaits its work would collect them forever. */
export function withMark(marks: readonly Mark[], mark: Mark): readonly Mark[] {
  const live = marks.filter(({ isExpired: isOver }) => !isOver);
  if (live.length >= MAX_MARKS) {
    const idle = live.findIndex(({ transaction }) => !transaction);
    live.splice(Math.max(0, idle), 1);
  }
  live.push(mark);
  return live;
}

/**
 * The newest mark with an open transaction, for each database, oldest first. An older one may belong to a parallel call, and so may
 * one that isn't private once the code that started its transaction is known.
 */
export function currentMarks(marks: readonly Mark[]): readonly Mark[] {
  const open = marks.filter(({ transaction }) => transaction);
  return open.filter(
    (mark) =>
      mark === open.findLast(({ transaction }) => transaction?.database === mark.transaction?.database) &&
      (mark.isPrivate || !mark.transaction?.isStarterKnown),
  );
}
