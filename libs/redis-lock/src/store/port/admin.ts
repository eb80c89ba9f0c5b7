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
   * Like {@link list}, but for the keys that have a stored result or a trace. A key may appear twice. `listTasks` needs
   * this method.
   * @throws LockArgumentError for a cursor that isn't from an earlier page.
   */
  listStored?(command: ListCommand): Promise<{ readonly keys: readonly string[]; readonly cursor: string | undefined }>;

  /**
   * Removes all holders of a lock, or one member, and grants the lock to the next waiter in the same atomic step. The
   * store calls `forced` on the listener of each removed member whose inbox is open.
   */
  force(command: ForceCommand): Promise<ForceReply>;
}

/** The maximum number of waiters that a {@link LockDescription} lists. */
export const DESCRIBED_WAITERS = 100;

/** The holders and waiters of a key. */
export interface LockDescription {
  readonly key: string;
  /** All holders. Empty if the key is free, in its `minHold` cooldown, or handed off. */
  readonly holders: readonly DescribedHolder[];
  /** The first {@link DESCRIBED_WAITERS} members in the queue, in order. */
  readonly waiters: readonly DescribedWaiter[];
  /** The total number of queued members. */
  readonly queued: number;
  /** The total number of permits, as the latest caller specified it. Undefined for a plain lock, or if unknown. */
  readonly limit: number | undefined;
  /** The remaining `minHold` cooldown, in ms. Undefined unless the cooldown alone keeps the key locked. */
  readonly restMs: number | undefined;
  /** How many permits are in their `minHold` cooldown, also beside holders. Absent if none is. */
  readonly restingPermits?: number;
  /** Whether the holder has handed the lock off, and no member has joined it yet. */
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
  /** How many permits the member holds of a semaphore or read/write lock; undefined for a plain lock. */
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
  /** How many commands the page took, so that a caller that polls can pace itself. Absent means one. */
  readonly commands?: number;
}

/** The arguments of {@link LockAdmin.force}. */
export interface ForceCommand {
  readonly key: string;
  /**
   * The holder or waiter to remove. Absent removes all holders, and also ends a cooldown or a hand-off. With shares,
   * `minHold` stands for all permits in their cooldown.
   */
  readonly member?: string | undefined;
  /** The operator or process that forces the release. */
  readonly by: string;
}

/** What {@link LockAdmin.force} has removed. */
export interface ForceReply {
  /** The holders that lost the lock. `told` is true if the member's inbox was open when the store sent the notice. */
  readonly released: readonly (DescribedHolder & { readonly told: boolean })[];
  /** The waiting members that were removed from the queue. */
  readonly removed: readonly string[];
  /** As in {@link LockDescription}. */
  readonly limit: number | undefined;
  /** Whether the command ended a `minHold` cooldown or a hand-off. */
  readonly reopened: boolean;
}
