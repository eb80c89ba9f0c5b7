import type { Lease } from './hold.js';
import { time } from '../../shared/time.js';

/** How late the renewals of a client are. */
export interface RenewalLag {
  /** How overdue the most urgent renewal is, in ms; 0 if none is. */
  readonly lagMs: number;
  /**
   * How many leases are at risk: their renewal is overdue by more than a third of their length, or the last one failed.
   */
  readonly endangered: number;
}

/** Reads the clock, so it's right even if a blocked event loop hasn't run any timers. */
export function measureRenewalLag(leases: Iterable<Lease>): RenewalLag {
  const at = time.now();
  let lagMs = 0;
  let endangered = 0;
  for (const { hold, watch } of leases) {
    if (!hold || !watch) continue;
    const lag = at - (watch.dueAt ?? watch.renewAt);
    lagMs = Math.max(lagMs, lag);
    if (watch.isFailing || lag > hold.settings.ttlMs / 3) endangered++;
  }
  return { lagMs, endangered };
}
