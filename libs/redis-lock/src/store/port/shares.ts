/**
 * The optional part of a store for locks that several members hold together: semaphores and read/write locks. Implement
 * both methods or neither.
 */
export interface ShareStore {
  /** Returns all holders of a semaphore or read/write lock. */
  holders?(key: string): Promise<Holders>;

  /**
   * Downgrades a write lock to a read lock. A writer holds all of the lock's permits, and a reader holds one. So this
   * method reduces a holder's permits to one, and passes the freed permits to the waiters in the queue. Returns false
   * if `command.member` isn't a holder. Calling it again has no effect.
   *
   * Later `renew` and `release` commands for this holder may have either the old or the new number of permits in
   * `share`. The store must accept both.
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
 * The gap that a store must leave between the fencing tokens of a semaphore or a read/write lock: after issuing a
 * token, skip this many numbers. A client can let further callers in its own process use the permits that it has
 * acquired, without asking the store. The client uses the skipped numbers as tokens for those callers.
 */
export const RESERVED_SHARE_TOKENS = 64; // More than for a plain lock: acquiring permits costs the store more.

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
