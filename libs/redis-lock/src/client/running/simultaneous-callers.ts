import type { LockEngine } from '../../engine/lock-engine.js';
import type { Lease } from '../../engine/holding/hold.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import type { LockHolder } from '../../shared/holder-messages.js';
import { LockBusyError, type LockError } from '../../shared/lock.errors.js';
import { clientOf, timeOfToken } from '../../store/layout.js';

/** Two callers have asked together if they got their keys less than this far apart, in ms. */
const TIE_MS = 100;

/** The clients of `makeBusy`. They never give up a key, so they tie with nobody. */
export const standIns = new Set<string>();

/**
 * Whether a key was busy because another client took it just as this caller took its own. That client may lack one of
 * those, and be giving up too.
 */
export function isTie(engine: LockEngine, error: LockError, held: readonly ScopeHandle[]): boolean {
  const rival = error instanceof LockBusyError ? error.holder : undefined;
  if (!rival) return false;
  const client = clientOf(rival.holder);
  if (client === engine.instance || standIns.has(client)) return false;
  return held.some(({ hold }) => askedTogether(hold.lease, rival));
}

function askedTogether({ token, leaseMs }: Lease, { heldSince = Infinity, remainingMs }: LockHolder): boolean {
  const apartMs = Math.abs(heldSince - timeOfToken(token));
  // The clocks of a Cluster's servers may differ. A full lease shows a tie too, unless it may have been renewed.
  return apartMs < TIE_MS || (apartMs < leaseMs / 4 && Math.abs(leaseMs - remainingMs) < TIE_MS);
}
