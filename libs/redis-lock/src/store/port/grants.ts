import type { Share } from './shares.js';

/** How long a member has to confirm a grant by renewing it, in ms. An unconfirmed grant then expires. */
export const GRANT_CONFIRM_MS = 3_000;

/** The lease of a grant until it's confirmed, in ms. */
export const GRANT_LEASE_MS = 8_000;

/**
 * The longest pause between two polls of a waiting member, in ms. A store deletes a queue that no member has polled for
 * five times as long.
 */
export const POLL_CAP_MS = 1_500;

/** The message that tells a client that one of its waiting members has become the owner of a key. */
export interface Grant {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  /** The share that was granted, for a semaphore or read/write lock. */
  readonly share?: Share | undefined;
}

/** The message that tells a client that one of its members was removed from a lock or a queue by force. */
export interface ForcedNotice {
  readonly key: string;
  readonly member: string;
  /** The operator or process that forced the release. */
  readonly by: string;
  /** True if the member was removed from the queue. Otherwise it held the lock, perhaps without knowing it yet. */
  readonly wasQueued: boolean;
}

/** The callbacks through which an inbox delivers messages to its client. The client implements them. */
export interface GrantListener {
  /** Call this when a member of the client has become the owner of a key. */
  granted(grant: Grant): void;
  /** Call this when a key that the member waits for may be free, so that it retries. Only for inboxes with `wakes`. */
  freed?(hint: Pick<Grant, 'key' | 'member'>): void;
  /**
   * Call this when a member of the client was removed from a lock or a queue by force. The same notice may be delivered
   * more than once.
   */
  forced?(notice: ForcedNotice): void;
  /** Call this each time the inbox opens or reopens. Messages from before may have been lost. */
  opened(): void;
  /** Call this if the inbox can't be opened. No grants will be delivered, so waiting members fall back to polling. */
  refused(): void;
}

/** Delivers grants to the members of a client. */
export interface GrantInbox {
  /**
   * False once the inbox is known to be unavailable. The client's members then poll instead of queuing in the store.
   */
  readonly usable: boolean;
  /**
   * True if the inbox delivers no grants, and only tells members when to retry. The store then records the members that
   * acquire with `queue`, but gives them no place in a queue. They still poll as well. Absent means false.
   */
  readonly wakes?: boolean;
  /**
   * Changes whenever a connection to the store is replaced. A reply from an earlier generation doesn't prove that
   * grants are delivered in this one.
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
