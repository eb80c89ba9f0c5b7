import type { GrantInbox, GrantListener } from './grants.js';
import type { Share } from './shares.js';

/** The part that every store must implement. */
export interface CoreStore {
  /**
   * Tries to make `member` the owner. If somebody else comes first and `queue` is set, the member is queued. An owner
   * that asks again gets the same token, so a command whose answer was lost can be repeated. If the key is free but
   * others are queued for it, the store grants it to the first of them that it can notify.
   */
  acquire(command: AcquireCommand): Promise<AcquireReply>;

  /**
   * Ends the member's hold on the key, and grants the lock to the next member in the queue. A lock that somebody else
   * owns is never touched. Without a token, the member *leaves*: whatever it owns is released, and it's no longer
   * queued.
   */
  release(command: ReleaseCommand): Promise<ReleaseReply>;

  /**
   * Extends leases that are still owned. It never shortens a lease, and never revives one. The first renewal confirms a
   * grant. Returns one promise per command.
   */
  renew(commands: readonly RenewCommand[]): Promise<RenewReply>[];

  /**
   * Returns who holds a key right now. For a semaphore or read/write lock, that's the holder whose lease ends first.
   */
  inspect(key: string): Promise<LockState>;

  /**
   * Returns the inbox of a client, which tells the listener what members of this instance are granted. It's closed at
   * first.
   */
  grants(instance: string, listener: GrantListener): GrantInbox;

  /** Closes everything that the store has opened. */
  close(): Promise<void>;
}

/**
 * How many numbers after each token are reserved for it. The client uses them when it hands the lock over within its
 * process.
 */
export const RESERVED_TOKENS = 16;

/** The arguments of {@link LockStore.acquire}. */
export interface AcquireCommand {
  readonly key: string;
  readonly member: string;
  /** The lease, in ms. */
  readonly leaseMs: number;
  /** The share to take of a semaphore or read/write lock; absent for a plain lock, which has one owner. */
  readonly share?: Share | undefined;
  /** How late the store may still run the command, in ms from now. After that, it must refuse. */
  readonly withinMs: number;
  /** Queues the member if it isn't its turn. Absent means a single attempt, which leaves nothing behind. */
  readonly queue?: QueueRequest | undefined;
  /**
   * Called each time, right before the command is run or sent. If it returns false, nobody wants the lock any more, and
   * the store must reject without having done anything. Absent means that it's wanted.
   */
  readonly stillWanted?: (() => boolean) | undefined;
}

/** How a member queues. */
export interface QueueRequest {
  /** The arrival number from an earlier answer. A member that has lost its place gets it back. */
  readonly arrival?: number | undefined;
  /**
   * Whether the store can't see the inbox of this member. It must then not skip the member for having no open inbox.
   */
  readonly unseen?: boolean | undefined;
  /**
   * The same as `unseen`.
   * @deprecated Use `unseen`.
   */
  readonly uncountable?: boolean | undefined;
}

/** The answer of {@link LockStore.acquire}. */
export type AcquireReply = AcquiredReply | HeldReply;

/** The member owns the lock. */
export interface AcquiredReply {
  readonly status: 'acquired';
  /**
   * The fencing token, a safe integer. It's the time of the acquisition in µs since the epoch, by the store's clock. If
   * that isn't larger than every earlier token of this key and the {@link RESERVED_TOKENS} after it, it's the next
   * number. `heldSince` is computed from it. An owner that asks again gets the same one.
   */
  readonly token: number;
  /**
   * How much of the lease was left when the store answered, in ms. For a grant that isn't confirmed, it's the time
   * until it's void.
   */
  readonly remainingMs: number;
  /** Whether this is a grant that the member has been told about, but hasn't confirmed. */
  readonly granted?: boolean;
  /**
   * How many servers hold the lock: a `number`, or a `() => number` if more of them may follow after the answer. Absent
   * means one.
   */
  // oxlint-disable-next-line typescript/no-explicit-any -- with a union, code that reads either form wouldn't compile
  readonly nodes?: any;
}

/** Somebody else has the lock, or comes first. */
export interface HeldReply {
  readonly status: 'held';
  readonly holder: string;
  /**
   * The holder's token; 0 if only `minHold` keeps the key closed and nobody works under it. For a semaphore or
   * read/write lock, it's the highest number issued so far.
   */
  readonly token: number;
  /**
   * The token of the work that `minHold` still protects. A waiting member ignores grants that aren't above it. Absent
   * means that `token` is the highest one.
   */
  readonly lastToken?: number;
  /** When the holder acquired it, in ms since the epoch by the store's clock. */
  readonly heldSince: number | undefined;
  readonly remainingMs: number;
  /** How many members are queued. */
  readonly queued: number;
  /** The member's place in the queue; absent if it isn't queued. */
  readonly place?: QueuePlace;
}

/** A place in the queue of a key. */
export interface QueuePlace {
  /** The arrival number. Smaller ones come first. */
  readonly arrival: number;
  /** Whether the member had this place before, but was no longer in the queue. */
  readonly rejoined: boolean;
  /** Whether the store sees that the member's inbox is open; undefined if it can't tell. */
  readonly listening: boolean | undefined;
}

/** The arguments of {@link LockStore.release}. */
export interface ReleaseCommand {
  readonly key: string;
  readonly member: string;
  /** The token to release. Undefined releases whatever the member has, including its place in the queue. */
  readonly token?: number;
  /** The share that was acquired. */
  readonly share?: Share | undefined;
  /**
   * Keeps the key closed until this long after its acquisition, in ms by the store's clock, but never for longer than
   * the rest of the lease. 0 frees it at once.
   */
  readonly minHoldMs: number;
  /**
   * The member to queue in the same step, unless the lock was lost. If it's first in the queue, the answer makes it the
   * owner. Not used with shares.
   */
  readonly successor?: Successor | undefined;
}

/** The next member of the releasing process. */
export interface Successor extends QueueRequest {
  readonly member: string;
  readonly leaseMs: number;
}

/** The answer of {@link LockStore.release}. */
export interface ReleaseReply {
  /**
   * `kept`: the holder is gone, but the key stays closed until `minHold` is over. `lost`: the member didn't own the
   * lock.
   */
  readonly status: 'released' | 'kept' | 'lost';
  /** What an acquire would have answered the successor. Absent after `lost`, because it wasn't queued. */
  readonly successor?: AcquireReply;
}

/** A lease that {@link LockStore.renew} extends. */
export interface RenewCommand {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  readonly leaseMs: number;
  /** The share that was acquired. */
  readonly share?: Share | undefined;
  /**
   * How many replicas must have the lock before the store answers. If too few have it in time, the store releases the
   * lock and rejects with a LockUnavailableError that has `acknowledged`. A store without replicas has nothing to wait
   * for.
   */
  readonly replicas?: ReplicaDemand | undefined;
}

/** How many replicas must have a lock, and within how many ms. `quorum` is a majority that includes the master. */
export interface ReplicaDemand {
  readonly ack: number | 'quorum';
  readonly timeoutMs: number;
}

/**
 * `remainingMs` is the lease, counted from when the store answered. `gone` means that the member no longer owns the
 * key.
 */
export type RenewReply =
  | {
      readonly status: 'renewed';
      readonly remainingMs: number;
      /** As in {@link AcquiredReply}. */
      readonly nodes?: AcquiredReply['nodes'];
    }
  | { readonly status: 'gone' };

/** Whether a key is free, or who holds it. */
export type LockState = { readonly status: 'free' } | HeldReply;
