import type { Moment } from '../../shared/clock.js';
import type { RenewCommand } from '../../store/lock-store.js';

/** A lease that the watchdog thread may renew. */
export type WatchedLease = Pick<RenewCommand, 'key' | 'member' | 'token' | 'share'>;

/**
 * Work that computes for 40 s under a 30 s lease blocks the timer that would renew it. The *watchdog thread* renews
 * leases whenever the thread that holds them is late.
 */
export interface WatchdogThread {
  /** False once the thread has failed to start, has ended, or was closed. */
  readonly isAvailable: boolean;
  /** Starts the thread without waiting for it. Call this while an acquire command is in flight. */
  start(): void;
  /** Starts the thread, and resolves once it runs or has failed, or after `timeoutMs`. Never rejects. */
  startWithin(timeoutMs: number): Promise<void>;
  /** Registers a lease of this length that was acquired at `at`. Returns undefined if that isn't possible. */
  watch(lease: WatchedLease, leaseMs: number, at: Moment): ThreadLease | undefined;
  /** Signals that this thread is running. After `maxBlocked` without a heartbeat, its leases are no longer renewed. */
  heartbeat(): void;
  close(): void;
}

/** One lease that is registered with the watchdog thread. */
export interface ThreadLease {
  /**
   * When the lease ends at the earliest, after the watchdog thread's renewals. Undefined if that thread hasn't renewed
   * it.
   */
  readonly until: Moment | undefined;
  /** Whether the watchdog thread found that the lock is gone. */
  readonly isGone: boolean;
  /**
   * Updates the watchdog thread after this thread has acquired or renewed the lease.
   * @param lateMs when a renewal by this thread is late, in ms from now.
   * @param leaseMs the length to renew the lease to.
   * @param maxHoldMs how much longer the lock may be held.
   */
  set(lateMs: number, leaseMs: number, maxHoldMs: number): void;
  /** Unregisters the lease. Call this before the release is sent. */
  end(): void;
}
