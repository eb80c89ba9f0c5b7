/** Why a lock was lost. */
export type LockLossReason =
  /** The lease ended before it was renewed, because Redis was unreachable or the process was paused. */
  | 'expired'
  /** The key was deleted, or another holder owns it. */
  | 'taken'
  /** The lock was released with `forceRelease`. */
  | 'forced'
  /** `maxHold` had passed, and the lock was released while the work was still running. */
  | 'maxHold'
  /** `shutdown.drain` had passed, and the lock was released while the work was still running. */
  | 'shutdown';

/** The explanation and the remedy that the error message gives for each reason. */
export const LOSS_MESSAGES: Record<LockLossReason, readonly [what: string, remedy: string]> = {
  expired: [
    'its lease expired before it could be renewed',
    'Check for a slow Redis or a blocked event loop (see "watchdog" and "maxBlocked"), or raise "ttl". With ' +
      '"renew: false", "ttl" must be longer than the work takes.',
  ],
  taken: ['Redis no longer lists this holder', 'Check for a failover, flush, restart, eviction or deleted key.'],
  forced: [
    'it was released with "forceRelease"',
    "Find out why before you retry, and stop the work when the lock's signal aborts.",
  ],
  maxHold: [
    'it reached "maxHold" and was released while the work was still running',
    `Stop the work when the lock's signal aborts, or raise "maxHold".`,
  ],
  shutdown: [
    'the shutdown drain timed out and it was released while the work was still running',
    `Stop the work when the lock's signal aborts, or raise "shutdown.drain".`,
  ],
};
