// Where the stores may act differently, and the test steers around it. What they may report differently is in
// allowed-differences.ts.
import * as fc from 'fast-check';
import { time } from '../../../libs/redis-lock/src/shared/time.js';
import { GRANT_CONFIRM_MS, GRANT_LEASE_MS } from '../../../libs/redis-lock/src/store/lock-store.js';
import { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import type { RedisServer } from '../../../testkit/simulation/redis/server.ts';
import type { Kind } from './steps.js';
import type { Call } from './watched-store.js';

/** The stores round a token's time differently, so each gets the `minHoldMs` that leaves it `restMs` of cooldown. */
export function minHoldLeaving(restMs: number, tokenAgeMs: number): number {
  return Math.max(0, Math.floor(tokenAgeMs)) + restMs;
}

/** The Redis store repeats the script's notice of a forced release, so the memory store's counts twice. */
export function noticesFor(store: object, notice: object): object[] {
  return store instanceof RedisLockStore ? [notice] : [notice, notice];
}

/** Redis keeps a key during the ms in which it expires, and the memory store doesn't. */
export function removeExpiringKeys({ data: { entries } }: RedisServer): void {
  for (const [name, { expiresAt }] of entries) if (expiresAt <= time.wallNow()) entries.delete(name);
}

/**
 * Where Redis's clock stands within the ms: 0 tests comparisons, and a fraction tests rounding. In Redis, the grant of a
 * share lasts until .5 of its last ms, so with shares the clock is always past that.
 */
export function clockFractionOf(kind: Kind): fc.Arbitrary<number> {
  return kind === 'shared' ? fc.constant(0.625) : fc.noBias(fc.constantFrom(0, 0, 0, 0.625));
}

/**
 * Without shares, Redis forgets a lapsed grant when its key expires, or in `force`, and then leaves its client in the
 * queue. So a stranger's release finds the grant before either.
 */
export const FORGOTTEN_GRANT = {
  appliesTo: (kind: Kind) => kind !== 'shared',
  msAfterLapse: GRANT_LEASE_MS - GRANT_CONFIRM_MS,
  finder: { method: 'release', member: 'z#1', minHoldMs: 0 } satisfies Call,
};
