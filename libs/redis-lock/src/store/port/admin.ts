import type { Share } from './shares.js';

/** The optional part of a store that operators use, through the dashboard, the command line or the client. */
export interface AdminStore {
  /** Lists and describes locks, and force-releases them. */
  readonly admin?: LockAdmin;
}

/** Lists and describes locks, and force-releases them. */
export interface LockAdmin {
  /** Returns the holders and waiters of one key, without changing anything. */
  describe(key: string): Promise<LockDescription>;

  /**
   * Returns one page of the locked keys, in no particular order. A page may be shorter than `limit`, or even empty.
   * Only a missing cursor marks the last page.
   * @throws LockArgumentError for a cursor that isn't from an earlier page.
   */
  list(command: ListCommand): Promise<ListReply>;

  /**
   * Returns one page of the keys that have a stored result or a stored trace context. Paging works as in {@link list},
   * and a key may appear twice. `LockService.listTasks` needs this method.
   * @throws LockArgumentError for a cursor that isn't from an earlier page.
   */
  listStored?(command: ListCommand): Promise<{ readonly keys: readonly string[]; readonly cursor: string | undefined }>;

  /**
   * Force-releases a lock: removes all its holders, or only the holder or waiter that `command.member` names. In the
   * same atomic step, the store passes the lock to the next waiter.
   *
   * The store must also notify the client of each removed holder or waiter, by calling `GrantListener.forced`, if that
   * client is listening.
   */
  force(command: ForceCommand): Promise<ForceReply>;
}

/** The maximum number of waiters that a {@link LockDescription} lists. */
export const DESCRIBED_WAITERS = 100;

/** The holders and waiters of a key. */
export interface LockDescription {
  readonly key: string;
  /**
   * All holders of the lock. The list is empty if the key is free. It's also empty if the key stays locked without a
   * holder: until `minHold` ends, or after `handOff` until another process joins.
   */
  readonly holders: readonly DescribedHolder[];
  /** The first {@link DESCRIBED_WAITERS} members in the queue, in order. */
  readonly waiters: readonly DescribedWaiter[];
  /** The total number of queued members. */
  readonly queued: number;
  /** The total number of permits, as the latest caller specified it. Undefined for a plain lock, or if unknown. */
  readonly limit: number | undefined;
  /**
   * The option `minHold` can keep a key locked for a while after its release. This is how much of that time is left, in
   * ms. Undefined unless `minHold` is the only thing that keeps the key locked.
   */
  readonly restMs: number | undefined;
  /**
   * How many permits have been released, but are still unavailable because `minHold` hasn't passed. Other permits can
   * have holders at the same time. Absent if there are no such permits.
   */
  readonly restingPermits?: number;
  /**
   * True if the holder has ended its hold with `LockStore.handOff`, which keeps the key locked for another process, and
   * no process has taken the lock over with `LockStore.join` yet.
   */
  readonly handedOff: boolean;
}

/** The description of a key that nobody holds or waits for. */
export function describeFreeKey(key: string): LockDescription {
  return { key, holders: [], waiters: [], queued: 0, limit: undefined, restMs: undefined, handedOff: false };
}

/** A member that holds a lock. */
export interface DescribedHolder {
  readonly member: string;
  readonly token: number;
  readonly remainingMs: number;
  /** False for a grant that the member hasn't confirmed yet. */
  readonly confirmed: boolean;
  /** How many permits this holder has, if the lock is a semaphore or a read/write lock. Undefined for a plain lock. */
  readonly permits: number | undefined;
  /** How many servers report this holder, in a store with several servers. */
  readonly nodes?: number;
}

/** A member that waits for a lock. */
export interface DescribedWaiter {
  readonly member: string;
  /** When the member was queued, in ms since the epoch by the store's clock. */
  readonly since: number;
  /** The share that the member waits for; undefined for a plain lock. */
  readonly share: Share | undefined;
  /** Whether the member's inbox is open; undefined if the store can't tell. */
  readonly listening: boolean | undefined;
}

/** The arguments of {@link LockAdmin.list}. */
export interface ListCommand {
  /** A pattern for the whole key: `*` matches any text, and `?` one character. Absent means all keys. */
  readonly match?: string | undefined;
  /** The maximum number of locks to return. */
  readonly limit: number;
  /** The cursor of the previous page. Absent for the first page. */
  readonly cursor?: string | undefined;
}

/** One page of locks. */
export interface ListReply {
  readonly locks: readonly LockDescription[];
  /** The cursor for the next page, with URL-safe characters only; undefined on the last page. */
  readonly cursor: string | undefined;
  /**
   * How many commands the store sent to build this page. A caller that lists locks repeatedly uses the number to limit
   * its load on the store. Absent means one command.
   */
  readonly commands?: number;
}

/** The arguments of {@link LockAdmin.force}. */
export interface ForceCommand {
  readonly key: string;
  /**
   * The ID of the one holder or waiter to remove. If it's absent, the store removes all holders. The store then also
   * frees a key that has no holder, but is kept locked by `minHold` or `handOff`.
   *
   * With a semaphore or a read/write lock, the option `minHold` keeps permits unavailable for a while after their
   * release. If `member` is the string `minHold`, the store frees all of those permits.
   */
  readonly member?: string | undefined;
  /** The operator or process that forces the release. */
  readonly by: string;
}

/** What {@link LockAdmin.force} has removed. */
export interface ForceReply {
  /**
   * The holders that lost the lock. For each holder, `told` is true if its client was listening for the store's
   * messages when the store sent the notice of the forced release.
   */
  readonly released: readonly (DescribedHolder & { readonly told: boolean })[];
  /** The waiting members that were removed from the queue. */
  readonly removed: readonly string[];
  /** As in {@link LockDescription}. */
  readonly limit: number | undefined;
  /** Whether the command ended a `minHold` cooldown or a hand-off. */
  readonly reopened: boolean;
}
