import type { Share } from './shares.js';

/**
 * How long a waiter has to confirm a lock that the store has passed to it (a grant), in ms. The waiter confirms by
 * renewing the lock. If it doesn't do so in time, the grant expires.
 */
export const GRANT_CONFIRM_MS = 3_000;

/** The lease of a grant until it's confirmed, in ms. */
export const GRANT_LEASE_MS = 8_000;

/**
 * The longest pause between two polls of the store by a client that waits for a lock, in ms. If no waiter has polled
 * for five times this long, the store deletes the key's queue.
 */
export const POLL_CAP_MS = 1_500;

/**
 * The message with which a store tells a client that its turn has come: the client's queued request, whose ID is
 * `member`, now owns the lock on `key`.
 */
export interface Grant {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  /** The share that was granted, for a semaphore or read/write lock. */
  readonly share?: Share | undefined;
}

/**
 * The message with which a store tells a client that a forced release has removed one of the client's holders from a
 * lock, or one of its waiters from a queue.
 */
export interface ForcedNotice {
  readonly key: string;
  readonly member: string;
  /** The operator or process that forced the release. */
  readonly by: string;
  /**
   * True if the forced release removed a waiter from the queue. False if it removed a holder. That holder may have only
   * just been given the lock, and not know it yet.
   */
  readonly wasQueued: boolean;
}

/**
 * The callbacks that a store calls to notify a client, for example that a waiter now has the lock. The client
 * implements them, and passes them to `LockStore.grants`.
 */
export interface GrantListener {
  /** Your store calls this when it has passed a lock to one of this client's queued waiters. */
  granted(grant: Grant): void;
  /**
   * Your store calls this when a key may have become free, so that the waiter with the ID `hint.member` tries again.
   * It's only for stores that set `GrantInbox.wakes`, which wake waiters instead of passing the lock to them.
   */
  freed?(hint: Pick<Grant, 'key' | 'member'>): void;
  /**
   * Your store calls this when a forced release has removed one of this client's holders or waiters. The store may
   * deliver the same notice more than once.
   */
  forced?(notice: ForcedNotice): void;
  /**
   * Your store calls this each time its channel for notifying this client (the inbox) opens or reopens. The call tells
   * the client that earlier messages may have been lost.
   */
  opened(): void;
  /**
   * Your store calls this if it can't open its channel for notifying this client (the inbox). The client's waiters then
   * can't be told of their turn, so they poll the store instead.
   */
  refused(): void;
}

/** Delivers grants to the members of a client. */
export interface GrantInbox {
  /**
   * Whether the store can notify this client through this channel (the inbox). Set it to false once the inbox is known
   * to be unavailable. The client's waiters then poll the store instead of queuing in it.
   */
  readonly usable: boolean;
  /**
   * Set this to true if your store never passes a lock to a waiter, and only tells waiters when to try again, through
   * `GrantListener.freed`. The store then remembers the waiters that call `acquire` with `queue`, but keeps no order
   * among them. The waiters also keep polling. Absent means false.
   */
  readonly wakes?: boolean;
  /**
   * A number that your store must change whenever it replaces a connection. A reply that arrived before the number
   * changed doesn't prove that the store's notifications still reach this client.
   */
  readonly generation: number;
  /** Opens the inbox, or checks that it's still open. */
  open(): void;
  /** Closes the inbox, and stops delivering messages. */
  close(): Promise<void>;
}

/** The inbox of a store that can't deliver grants. Its clients poll instead. */
export const NO_INBOX: GrantInbox = {
  usable: false,
  generation: 0,
  open: () => undefined,
  close: async () => undefined,
};
