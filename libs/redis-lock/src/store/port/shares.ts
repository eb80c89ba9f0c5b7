/**
 * The optional part of a store for locks that several members hold together: semaphores and read/write locks. Implement
 * both methods or neither.
 */
export interface ShareStore {
  /** Returns all holders of a semaphore or read/write lock. */
  holders?(key: string): Promise<Holders>;

  /**
   * Reduces a holder's share to one permit, and grants the freed permits to the queue. Calling it again has no effect.
   * The holder can still be renewed and released under its new or its old share. Returns false if the member isn't a
   * holder.
   */
  reduce?(command: ReduceCommand): Promise<boolean>;
}

/**
 * A member's part of a semaphore or read/write lock. Members hold the lock together as long as there are permits left,
 * so a member that takes all permits holds it alone. No member overtakes a waiting one, however many permits that one
 * wants. A plain lock and shares can't use the same key at the same time: the store refuses whichever comes second.
 */
export interface Share {
  /** How many permits the member takes. */
  readonly permits: number;
  /**
   * The total number of permits, as this member specifies it. The member gets its share if its own permits and those of
   * all holders fit within this number.
   */
  readonly limit: number;
}

/**
 * How many numbers after the token of a share are reserved for its holder. That's more than for a plain lock, because
 * acquiring a share costs the store more.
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
  /** When the member acquired its share, in ms since the epoch by the store's clock. */
  readonly heldSince: number;
  readonly remainingMs: number;
}
