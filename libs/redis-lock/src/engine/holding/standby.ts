import type { Moment } from '../../shared/clock.js';
import type { RenewCommand } from '../../store/lock-store.js';

/** A lease that somebody else may renew. */
export type WatchedLease = Pick<RenewCommand, 'key' | 'member' | 'token' | 'share'>;

/** Renews leases from another thread, whenever this one is late because its event loop is blocked. */
export interface Standby {
  /** Gets ready, without waiting for that. Call it while Redis is being asked for a lock. */
  start(): void;
  /** Begins to stand by for a lease. Undefined if it can't. */
  watch(lease: WatchedLease): StandbyLease | undefined;
  /** This thread still runs. If it doesn't say so for `maxBlocked`, no lease is renewed for it any more. */
  heartbeat(): void;
  close(): Promise<void>;
}

/** Stands by for one lease. */
export interface StandbyLease {
  /**
   * Until when the lease is certain to last after what the other thread has done for it. Undefined if it has done
   * nothing, or found that the lock is gone.
   */
  readonly until: Moment | undefined;
  /** Whether the other thread found that the lock is gone. */
  readonly isGone: boolean;
  /**
   * This thread has set the lease.
   * @param lateMs when a renewal by this thread is late, in ms from now.
   * @param leaseMs the length to renew it to.
   * @param maxHoldMs how much longer it may be held.
   */
  set(lateMs: number, leaseMs: number, maxHoldMs: number): void;
  /** The lease is over. Call it before the release is sent. */
  end(): void;
}
