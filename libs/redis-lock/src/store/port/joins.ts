import type { RenewReply } from './locks.js';

/**
 * The optional part of a store for shared holds: locks that other members can join if they know the token. Implement
 * both methods or neither.
 */
export interface JoinStore {
  /**
   * Makes `member` an additional owner of the lock that is held under this token. The member gets its own lease and the
   * same token. Joining confirms an unconfirmed grant, and joining again extends the lease. The lock is free once its
   * last owner has left. Returns `gone` if the lock isn't held under this token.
   */
  join?(command: JoinCommand): Promise<RenewReply>;

  /**
   * Ends this member's hold, and keeps the key locked until another member joins. Returns false, and changes nothing,
   * if this member doesn't own the lock, or if another has joined after it, even one that has left since.
   *
   * `renew` can run beside it, so a store with optimistic writes must retry a conflict in both.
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
