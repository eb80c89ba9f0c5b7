import { time } from '../../shared/time.js';

/**
 * The time in ms on the monotonic clock by which leases expire in memory. The store shares its clocks with its clients.
 * If it used the wall clock, a lease that expired while that clock was wrong would look valid to its holder again once
 * the clock was corrected.
 */
export function leaseNow(): number {
  return Math.floor(time.now());
}
