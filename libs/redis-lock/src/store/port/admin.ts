import type { Share } from './shares.js';

/** The optional part of a store for the people who look after an application. */
export interface AdminStore {
  /** Shows who holds which locks, and takes them away. */
  readonly admin?: LockAdmin;
}

/** Who holds which locks, and taking them away. */
export interface LockAdmin {
  /** Returns everything about one key, without changing anything. */
  describe(key: string): Promise<LockDescription>;

  /**
   * Returns some of the keys that are locked, in no particular order. A page may be shorter than asked for, and even
   * empty. Only a missing cursor means that it was the last one.
   * @throws LockArgumentError for a cursor that isn't from an earlier page.
   */
  list(command: ListCommand): Promise<ListReply>;

  /**
   * Like {@link list}, for the keys that have a stored result or a trace. A key may come twice. `listTasks` needs it.
   * @throws LockArgumentError for a cursor that isn't from an earlier page.
   */
  listStored?(command: ListCommand): Promise<{ readonly keys: readonly string[]; readonly cursor: string | undefined }>;

  /**
   * Takes the lock away from its holders, or from one member, and grants it to the next in the queue in the same step.
   * The inbox of each member that loses something hears about it (`forced`), if it's open.
   */
  force(command: ForceCommand): Promise<ForceReply>;
}

/** How many waiting members a {@link LockDescription} names. */
export const DESCRIBED_WAITERS = 100;

/** Who holds a key, and who waits for it. */
export interface LockDescription {
  readonly key: string;
  /** Everybody who holds it. Empty if the key is free, if only `minHold` keeps it closed, or after a hand-off. */
  readonly holders: readonly DescribedHolder[];
  /** The first {@link DESCRIBED_WAITERS} members in the queue, in order. */
  readonly waiters: readonly DescribedWaiter[];
  /** How many members are queued in all. */
  readonly queued: number;
  /** How many permits there are, as the latest caller saw it. Undefined for a plain lock, or if nobody knows. */
  readonly limit: number | undefined;
  /** How long only `minHold` keeps the key closed, in ms; undefined if that isn't the case. */
  readonly restMs: number | undefined;
  /** Whether the holder has left the lock to whoever joins it, and nobody has yet. */
  readonly handedOff: boolean;
}

/** A member that holds a lock. */
export interface DescribedHolder {
  readonly member: string;
  readonly token: number;
  readonly remainingMs: number;
  /** Whether it's more than a grant that the member hasn't confirmed yet. */
  readonly confirmed: boolean;
  /** How many permits it has of a lock with shares; undefined for a plain lock. */
  readonly permits: number | undefined;
  /** How many servers name it, in a store that asks several. */
  readonly nodes?: number;
}

/** A member that waits for a lock. */
export interface DescribedWaiter {
  readonly member: string;
  /** When it was queued, in ms since the epoch by the store's clock. */
  readonly since: number;
  /** The share that it waits for; undefined for a plain lock. */
  readonly share: Share | undefined;
  /** Whether its inbox is open; undefined if the store can't tell. */
  readonly listening: boolean | undefined;
}

/** The arguments of {@link LockAdmin.list}. */
export interface ListCommand {
  /** What the whole key must look like. `*` stands for any text, `?` for one character. Absent means all keys. */
  readonly match?: string | undefined;
  /** The most locks to return. */
  readonly limit: number;
  /** The cursor of the page before. Absent for the first page. */
  readonly cursor?: string | undefined;
}

/** Some of the locks. */
export interface ListReply {
  readonly locks: readonly LockDescription[];
  /** Continues the list. It has only characters that are safe in a URL. */
  readonly cursor: string | undefined;
  /** How many commands that took, so that whoever asks all the time can pace itself. Absent means one. */
  readonly commands?: number;
}

/** The arguments of {@link LockAdmin.force}. */
export interface ForceCommand {
  readonly key: string;
  /** The holder or waiting member to remove. Absent means all holders, and what else keeps the key closed. */
  readonly member?: string | undefined;
  /** Who does it. */
  readonly by: string;
}

/** What {@link LockAdmin.force} has taken away. */
export interface ForceReply {
  /** Who has lost the lock. `told`: the member's inbox was open when the notice was sent. */
  readonly released: readonly (DescribedHolder & { readonly told: boolean })[];
  /** The waiting members that were removed from the queue. */
  readonly removed: readonly string[];
  /** As in {@link LockDescription}. */
  readonly limit: number | undefined;
  /** Whether the key was closed by `minHold`, or handed off, and no longer is. */
  readonly reopened: boolean;
}
