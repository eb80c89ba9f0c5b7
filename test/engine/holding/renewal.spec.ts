import { describe, expect, jest, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock/core';
import { expectBetween } from '../../support/assertions/bounds.js';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { recordEvents, rejection, timed, aborted } from '../../support/assertions/outcomes.js';
import { openInboxes } from '../../support/inspecting/queue.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describe('Holding: renewal', () => {
  const fixture = VirtualFixture.use();

  test('work that takes longer than its lease keeps the lock to its end, and excludes other callers', async () => {
    const [client, rival] = [fixture.client(), fixture.client()];
    const lost = recordEvents(client, 'lost');
    const attempts: unknown[] = [];

    const done = await client.run(
      'order',
      async (lock) => {
        const [owner] = await fixture.holds('order');
        for (let second = 0; second < 12; second++) {
          await fixture.sleep(1_000);
          attempts.push(await rival.tryAcquire('order'));
        }
        expect(await fixture.holds('order')).toEqual([owner]);
        expect(lock.held).toBe(true);
        return 'done';
      },
      { ttl: '10s' },
    );

    expect(done).toBe('done');
    expect(attempts).toEqual(Array(12).fill(null));
    expect(lost).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test('with "renew" as a duration, a deleted key is noticed within that time', async () => {
    const lock = await fixture.client().acquire('order', { ttl: '1h', renew: 100 });
    await fixture.untilRenewed('order', 3);
    await fixture.redis.del(fixture.redisKey('order'));
    const { result, ms } = await timed(async () => aborted(lock));
    expect(result.reason).toMatchObject({ reason: 'taken' });
    expectBetween(ms, 90, 102);
  });

  test('extensions that are shorter than the lease do not put off its renewal', async () => {
    const lock = await fixture.client().acquire('order', { ttl: '30s' });
    for (let step = 0; step < 10; step++) {
      await fixture.sleep(6_000);
      await lock.extend('5s');
    }
    expect(await lock.release()).toBe('released');
  });

  test('the lock keeps its owner while all connections are killed repeatedly for longer than a lease', async () => {
    const client = fixture.client();
    const lost = recordEvents(client, 'lost');
    const lock = await client.acquire('order', { ttl: '30s' });
    const owner = await fixture.holds('order');

    await fixture.redis.config('RESETSTAT');
    for (let round = 0; round < 33; round++) {
      await fixture.sleep(2_000);
      fixture.disconnect(client);
    }

    // Both of its connections have come back each time.
    await fixture.sleep(2_000);
    expect(await fixture.redis.info('stats')).toBe(`total_connections_received:${2 * 33}`);
    expect(lost).toEqual([]);
    expect(lock.held).toBe(true);
    expect(await fixture.holds('order')).toEqual(owner);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test.each([500, 300])('a lease of %i ms is renewed after about a third of it, and no more often', async (ttl) => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    const lock = await client.acquire('order', { ttl });
    await fixture.sleep(2.1 * ttl);
    const times = (await log.calls()).map(({ at }) => at);
    expect(times).toHaveLength(1 + 6);
    for (const [n, at] of times.slice(1).entries()) expectBetween(at - (times[n] ?? NaN), ttl / 3 - 3, ttl / 3 + 3);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test.each([50, 20, 5])('a lease of %i ms causes no tight loop, whether or not it is lost', async (ttl) => {
    const client = fixture.client();
    await connected(client);
    const log = await fixture.commandLog();
    await client.run('order', async () => fixture.sleep(300), { ttl, onLost: 'warn' });
    expect(await log.count('renew')).toBeLessThanOrEqual(300 / (0.3 * ttl));
  });

  test.each([2, 1])(
    'a lease of %i ms, which expires before it can be used, is refused and retried at a moderate rate',
    async (ttl) => {
      const client = fixture.client();
      const log = await fixture.commandLog();
      const error = await rejection(client.acquire('order', { ttl, wait: 400 }));
      expect(error).toBeInstanceOf(LockUnavailableError);
      // Each attempt is released, and the delays between attempts grow from 25 ms.
      expect((await log.calls()).length).toBeLessThanOrEqual(14);
      await fixture.expectNothingLeft();
    },
  );

  test('renewals of a short lease that fail at once are retried at a moderate rate until it expires', async () => {
    const client = fixture.client();
    const lost = recordEvents(client, 'lost');
    await client.acquire('order', { ttl: '2s' });
    const log = await fixture.commandLog();
    const refusal = jest.spyOn(fixture.servers[0]!.data, 'PEXPIRE').mockImplementation(() => {
      throw new Error('NOREPLICAS Not enough good replicas to write.');
    });
    await waitFor(() => lost.length > 0);
    refusal.mockRestore();
    expect(lost).toEqual([expect.objectContaining({ reason: 'expired' })]);
    expectBetween(await log.count('renew'), 6, 10);
  });
});

describeWithRedisServer('Holding: renewal on a real server', () => {
  const fixture = LockFixture.use();

  test('with "renew" as a duration, a deleted key is noticed', async () => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    const lock = await client.acquire('order', { ttl: '1h', renew: 100 });
    await waitFor(async () => (await log.count('renew')) >= 3);
    await fixture.redis.del(fixture.redisKey('order'));
    await waitFor(() => lock.lost);
    expect(lock.lost).toMatchObject({ reason: 'taken' });
  });

  test('a renewal whose reply is lost with its connection is retried, and the lock stays held', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    // Otherwise the inbox would open meanwhile, and its reply would be the one that is lost.
    await openInboxes(fixture, client);
    const failed = recordEvents(client, 'renewalFailed');
    const lost = recordEvents(client, 'lost');
    const lock = await client.acquire('order', { ttl: '1m', renew: 300 });
    proxy.dropAnswer();

    await waitFor(() => failed.length > 0);
    await fixture.untilRenewed('order', 2);
    expect(failed).toEqual([expect.objectContaining({ key: 'order', fencingToken: lock.fencingToken })]);
    expect(lost).toEqual([]);
    expect(lock.held).toBe(true);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });
});
