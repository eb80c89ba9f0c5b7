import type { Transaction } from './transaction.js';

/**
 * A mark in the async context shows that the running code has created a database connection, or has started a
 * transaction on one manually. Such a transaction has no callback to wrap in a context, yet a second call in it must
 * re-enter the locks that it keeps. So the mark is added to the caller's own context.
 *
 * From there, the mark also leaks into whatever the caller's caller starts synchronously afterwards. That's why such a
 * mark only allows re-entry, and the statements later show whether that was right.
 */
export interface Mark {
  /** The transaction that is currently open on the connection. */
  readonly transaction: Transaction | undefined;
  /** Whether the mark was added after an `await`, and so reaches only the code that started the transaction. */
  readonly isPrivate: boolean;
  /** Whether the mark can never point to a transaction again. */
  readonly isExpired: boolean;
}

/** How many marks a context remembers. */
const MAX_MARKS = 8;

/** Adds a mark, and drops old ones: a loop that never awaits its work would collect them forever. */
export function withMark(marks: readonly Mark[], mark: Mark): readonly Mark[] {
  const live = marks.filter(({ isExpired }) => !isExpired);
  if (live.length >= MAX_MARKS) {
    const idle = live.findIndex(({ transaction }) => !transaction);
    live.splice(Math.max(0, idle), 1);
  }
  live.push(mark);
  return live;
}

/**
 * Returns the newest mark with an open transaction for each database, oldest first. An older mark may belong to a
 * parallel call. So may a mark that isn't private, once the code that started its transaction is known.
 */
export function currentMarks(marks: readonly Mark[]): readonly Mark[] {
  const open = marks.filter(({ transaction }) => transaction);
  return open.filter(
    (mark) =>
      mark === open.findLast(({ transaction }) => transaction?.database === mark.transaction?.database) &&
      (mark.isPrivate || !mark.transaction?.isStarterKnown),
  );
}
