import { withFrozenClock } from './frozen-clock.js';
import type { RedisFixture } from '../fixtures/redis-fixture.js';
import { rejection } from '../assertions/outcomes.js';
import { inboxOf, untilQueued } from '../inspecting/queue.js';
import { waitFor } from './wait-for.js';

/**
 * Returns the error of a call whose short `wait` for a held key runs out. The clock stands still until the caller knows
 * the holder, because a deadline that passes before Redis has replied gives LockUnavailableError instead.
 *
 * The caller must be the only waiter, and its client must not have waited before.
 */
export async function timingOut(fixture: RedisFixture, key: string, call: () => Promise<unknown>): Promise<unknown> {
  const { error } = await withFrozenClock(async () => {
    const error = rejection(call());
    // A client opens its inbox once it has read the reply.
    await waitFor(async () => {
      const [member = ''] = await untilQueued(fixture, key, 1);
      return Number((await fixture.redis.pubsub('NUMSUB', inboxOf(fixture, member)))[1]) === 1;
    });
    return { error };
  });
  return error;
}
