import type { LockMode } from '../../shared/lock-members.js';
import type { Share } from '../../store/lock-store.js';
import { OTHER_KIND } from '../../store/store-errors.js';

/** The most permits that a semaphore may have. */
export const MAX_PERMITS = 1_000_000;

/** The limit of a read/write lock: more permits than there can ever be readers. A writer takes them all. */
const READERS = 1_000_000_000;

/** The share of a reader. */
export const READER: Share = { permits: 1, limit: READERS };

/** The share of a writer. */
export const WRITER: Share = { permits: READERS, limit: READERS };

/** Whether the share that is held includes the share that is wanted. Undefined stands for a plain lock. */
export function covers(held: Share | undefined, wanted: Share | undefined): boolean {
  if (!held || !wanted) return held === wanted;
  return isReadWrite(held) === isReadWrite(wanted) && held.permits >= wanted.permits;
}

/**
 * Explains why a caller that holds one share would wait forever for another one of the same lock. Returns undefined if
 * it wouldn't.
 */
export function deadlockReason(held: Share | undefined, wanted: Share | undefined): string | undefined {
  if (!held || !wanted || isReadWrite(held) !== isReadWrite(wanted)) return OTHER_KIND;
  if (isWriter(wanted)) {
    return (
      'a read lock cannot be upgraded to a write lock, because that would deadlock. Release the read lock first, ' +
      'or take the write lock from the start and downgrade it later'
    );
  }
  if (held.permits + wanted.permits <= wanted.limit) return undefined;
  if (isWriter(held))
    return 'a read with "reentrant: false" would wait for the write lock around it. Remove that option';
  return (
    `a nested call needs ${wanted.permits} more permits while holding ${held.permits}, but the limit is ` +
    `${wanted.limit}. Take them all at once with "take"`
  );
}

function isReadWrite(share: Share): boolean {
  return share.limit === READERS;
}

export function isReader({ permits, limit }: Share): boolean {
  return limit === READERS && permits === 1;
}

export function isWriter(share: Share | undefined): boolean {
  return share?.permits === READERS;
}

/** Returns the lock mode for a share. Undefined stands for a plain lock. */
export function modeOf(share: Share | undefined): LockMode {
  if (!share) return 'lock';
  if (isWriter(share)) return 'write';
  return isReadWrite(share) ? 'read' : 'semaphore';
}
