/**
 * The optional part of a store for locks that several members hold together: semaphores and read/write locks. Implement
 * both methods or neither.
 */
export interface ShareStore {
  /** Returns all holders of a semaphore or read/write lock. */
  holders?(key: string): Promise<Holders>;

  /**
   * Reduces a holder's permits to one, and passes the freed permits to the waiters in the queue. That's how a write
   * lock is downgraded to a read lock. Returns false if `command.member` isn't a holder. Calling it again has no
   * effect.
   *
   * Afterwards, the store must accept `renew` and `release` for this holder with either the old or the new number of
   * permits in `share`.
   */
  reduce?(command: ReduceCommand): Promise<boolean>;
}

/**
 * One holder's part of a semaphore or a read/write lock: a number of permits out of a total.
 * - Several holders can have the lock together while there are permits left. A holder that takes all permits has the
 *   lock alone.
 * - A request never overtakes an earlier waiter, however many permits that waiter wants.
 * - A key can't be used for a plain lock and for permits at the same time. The store refuses the request that comes
 *   second.
 */
export interface Share {
  /** How many permits the member takes. */
  readonly permits: number;
  /**
   * The total number of permits of the semaphore or read/write lock, as this request specifies it. The request succeeds
   * if its own permits plus the permits of all current holders don't exceed this number.
   */
  readonly limit: number;
}

/**
 * For a semaphore or a read/write lock: how many numbers a store must leave unused after each fencing token that it
 * issues. The client that got the token uses these numbers as tokens for other callers in its own process. More numbers
 * are reserved than for a plain lock, because acquiring permits costs the store more.
 */
export const RESERVED_SHARE_TOKENS = 64;

/** The arguments of {@link LockStore.reduce}. */
export interface ReduceCommand {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  /** The share that was acquired. */
  readonly share: Share;
}

/** The holders of a semaphore or read/write lock. */
export interface Holders {
  readonly holders: readonly ShareHolder[];
  /** How many permits are taken in total, including those in a `minHold` cooldown. */
  readonly permits: number;
  /** How many members are queued. */
  readonly queued: number;
}

/** A member that holds a share. */
export interface ShareHolder {
  readonly holder: string;
  readonly token: number;
  readonly permits: number;
  /** When this holder acquired its permits, in ms since the epoch by the store's clock. */
  readonly heldSince: number;
  readonly remainingMs: number;
}
