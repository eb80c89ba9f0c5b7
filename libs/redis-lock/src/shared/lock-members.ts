// The dashboard's page imports this file too, so it imports nothing.

/** The kind of a lock: a plain lock, permits of a semaphore, or a reader or writer of a read/write lock. */
export type LockMode = 'lock' | 'semaphore' | 'read' | 'write';

export interface LockMember {
  /** The acquisition, as `<hostname>-<pid>-<random>#<n>`. Errors and logs name holders in the same way. */
  readonly member: string;
  /** The machine that the member runs on. */
  readonly host: string | undefined;
  readonly pid: number | undefined;
  /**
   * When this holder acquired the lock, or when this waiter began to wait. It's in ms since the epoch, by the clock of
   * the store, such as Redis.
   */
  readonly since: number;
  readonly mode: LockMode;
}

/** A holder of a lock. */
export interface LockHolding extends LockMember {
  /**
   * The holder's fencing token, a number that is larger for each later holder.
   *
   * This can be lower than the token that the running code has. When several callers in one process wait for a key, the
   * process can pass the lock from one to the next without telling the store. Each caller gets a new token, but this
   * field still shows the first caller's token.
   */
  readonly token: number;
  /** How long the lease lasts if it isn't renewed, in ms. */
  readonly remainingMs: number;
  /**
   * How many permits this holder has. The holder of a plain lock has 1, and so does a reader of a read/write lock. A
   * writer has all permits of the read/write lock, which keeps every reader out.
   */
  readonly permits: number;
  /** False for a grant that the holder hasn't confirmed yet. */
  readonly confirmed: boolean;
  /**
   * Only with Redlock: how many of the Redis servers list this holder. The holder really has the lock only if that's a
   * majority of the servers.
   */
  readonly nodes?: number;
}

/** A member that waits for a lock. */
export interface LockWaiter extends LockMember {
  /** How many permits it wants; undefined for a plain lock. */
  readonly permits?: number;
  /** Whether its process is listening for grants; undefined if Redis can't tell. */
  readonly listening: boolean | undefined;
}
