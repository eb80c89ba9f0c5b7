import { describe, expect, test } from '@jest/globals';
import type { LockOptions } from 'nestjs-redis-lock';
import { GRANT_CONFIRM_MS, POLL_CAP_MS } from 'nestjs-redis-lock/store';
import { LockFixture } from '../../support/lock-fixture.js';
import { MemoryFixture, outcomeOf } from '../../support/memory-fixture.js';
import { openInboxes, untilQueued } from '../../support/queue.js';
import { describeWithRedisServer } from '../../support/redis.js';

const FAIR = { fair: true, wait: '1m' } as const;

// A grant that expires unconfirmed marks its process as dead, and all callers of that process lose their places.
// So a live process must confirm or return every grant, however its holder ends.
describe.each([
  ['lock', {}],
  ['semaphore', { permits: 2, take: 2 }],
])('A single attempt at a %s', (_, kind) => {
  const fixture = MemoryFixture.use();

  /** Two fair callers of one process wait, and the first is granted the key and never releases it. */
  async function nextHolder(first: LockOptions, lostCommands = 0) {
    const { client, link } = fixture.client();
    const other = fixture.client().client;
    const holder = await other.acquire('k', kind);
    outcomeOf(client.acquire('k', { ...kind, ...FAIR, ...first }));
    const second = outcomeOf(client.acquire('k', { ...kind, ...FAIR }));
    await fixture.pass(200);
    link.faults.lostCommands = lostCommands;
    await holder.release();
    for (let ms = 0; ms < 2 * GRANT_CONFIRM_MS + POLL_CAP_MS; ms += 20) {
      await fixture.pass(20);
      if (second.value) return 'the fair caller';
      if (await other.tryAcquire('k', kind)) return `the single attempt, after ${Math.round(ms / 1_000)} s`;
    }
    return 'nobody';
  }

  test.each<LockOptions>([
    { ttl: 50, renew: false },
    { ttl: 4_000, renew: false },
    { maxHold: 100 },
    { maxHold: 4_000 },
  ])('does not overtake a fair caller that waits behind a holder with %j', async (first) =>
    expect(await nextHolder(first)).toBe('the fair caller'),
  );

  test('overtakes the callers of a process that is cut off until its grant expires', async () => {
    expect(await nextHolder({}, Infinity)).toBe('the single attempt, after 3 s');
  });
});

describeWithRedisServer('A single attempt at a permit in Redis', () => {
  const fixture = LockFixture.use();

  test('gets neither a free permit nor an expired one while a fair caller waits', async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, client);
    await fixture.client().acquire('pool', { permits: 2, ttl: '1m' });
    const waiting = client.acquire('pool', { permits: 2, take: 2, ...FAIR });
    await untilQueued(fixture, 'pool', 1);
    expect(await other.tryAcquire('pool', { permits: 2 })).toBeNull();
    expect(await fixture.redis.pexpire(fixture.redisKey('pool'), 0)).toBe(1);
    expect(await other.tryAcquire('pool', { permits: 2 })).toBeNull();
    expect((await waiting).held).toBe(true);
  });
});
