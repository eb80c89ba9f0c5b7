import type { RenewReply } from './locks.js';

/**
 * The optional part of a store for shared holds: locks that other members can join if they know the token. Implement
 * both methods or neither.
 */
export interface JoinStore {
  /**
   * Lets another process join a lock that is already held, so that both hold it together. `command.token` is the
   * fencing token of that lock, and `command.member` is the ID of the new owner. Replies `gone` if the lock isn't held
   * under that token.
   * - The new owner gets its own lease (expiry time) and the same token.
   * - If the same owner joins again, its lease is extended.
   * - A lock that the store passes to a queued waiter is provisional until the waiter confirms it. A join counts as
   *   that confirmation.
   * - The lock is free once its last owner has released it.
   */
  join?(command: JoinCommand): Promise<RenewReply>;

  /**
   * Ends the hold of the owner `command.member`, but keeps the key locked so that another process can `join` the lock.
   * The key stays locked until a process joins, or for `command.keepMs`.
   *
   * Returns false, and changes nothing, if `member` doesn't own the lock. It does the same if another owner has joined
   * after `member`, even if that owner has left since.
   *
   * `handOff` and `renew` can run at the same time. If your store uses optimistic writes, both methods must retry after
   * a conflict.
   */
  handOff?(command: HandOffCommand): Promise<boolean>;
}

/** The arguments of {@link LockStore.join}. */
export interface JoinCommand {
  readonly key: string;
  readonly member: string;
  /** The token under which the lock is held. */
  readonly token: number;
  readonly leaseMs: number;
}

/** The arguments of {@link LockStore.handOff}. */
export interface HandOffCommand {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  /** How long the key stays locked if no member joins, in ms. */
  readonly keepMs: number;
}
