import type { Share } from './shares.js';

/**
 * How long a waiter has to confirm that it has taken a lock, in ms. When a queued waiter's turn comes, the store passes
 * the lock to that waiter provisionally (a grant). The waiter confirms by renewing the lock. Without a confirmation in
 * this time, the grant expires.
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
   * Whom the forced release removed: true for a waiter in the queue, false for a holder. A waiter counts as a holder as
   * soon as the store has passed it the lock, even if the waiter doesn't know that yet.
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
   * Tells the waiter with the ID `hint.member` to try to acquire the lock again. Your store calls this when the key may
   * have become free. It's only for a store that never passes a lock to the next waiter itself, and declares that with
   * `GrantInbox.wakes`.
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
   * Normally, a store passes a released lock to the next waiter in the queue. Set this to true if your store never does
   * that, and only tells waiters when to try again. Absent means false.
   *
   * With true, your store must remember each waiter that calls `acquire` with `queue` set, in no particular order. When
   * the key may have become free, call `GrantListener.freed` to make a waiter try again. The waiters also keep polling
   * your store.
   */
  readonly wakes?: boolean;
  /**
   * A number that marks reconnections: your store must change it whenever it replaces a connection. The store's
   * notifications may stop reaching this client when a connection is replaced. So a reply from before the number
   * changed doesn't prove that notifications still arrive.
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
