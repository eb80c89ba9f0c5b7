import { expect, test } from '@jest/globals';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { SHARED, describeFailures, withStore } from './things.js';

describeWithRedisServer('Foreign data beside a semaphore in use', () => {
  const fixture = LockFixture.use();
  const NO_TOKEN = ['a string that is not a fencing token'];

  test('a fence that is not a number is reported as such, even if all permits are taken', async () => {
    const permits = fixture.client().semaphore('k', { permits: 2 });
    const taken = [await permits.acquire({ ttl: '1m' }), await permits.acquire({ ttl: '1m' })];
    const fence = `${fixture.prefix}:fence`;
    await fixture.redis.set(fence, 'a text');
    expect(await describeFailures(fixture, fence, SHARED)).toEqual(NO_TOKEN);
    await fixture.redis.del(fence);
    expect(await fixture.client().semaphore('k', { permits: 2 }).tryAcquire()).toBeNull();
    for (const permit of taken) expect(await permit.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test("the error doesn't leak a permit that had expired meanwhile", async () => {
    const permits = fixture.client().semaphore('k', { permits: 2 });
    const held = await permits.acquire({ ttl: '1m' });
    const dead = { key: 'k', member: 'dead-1-a#1', leaseMs: 50, share: { permits: 1, limit: 2 }, withinMs: 10_000 };
    expect(await withStore(fixture, async (store) => store.acquire(dead))).toMatchObject({ status: 'acquired' });
    await waitFor(async () => (await permits.inspect()).holders.length === 1);
    const fence = `${fixture.prefix}:fence`;
    await fixture.redis.set(fence, 'a text');
    expect(await describeFailures(fixture, fence, { semaphore: SHARED['semaphore'] as never })).toEqual(NO_TOKEN);
    await fixture.redis.del(fence);
    const again = await fixture.client().semaphore('k', { permits: 2 }).acquire({ wait: 0 });
    for (const permit of [again, held]) expect(await permit.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a foreign hash in place of the members survives the last release', async () => {
    const held = await fixture.client().semaphore('k', { permits: 2 }).acquire({ ttl: '1m' });
    const key = `${fixture.redisKey('k')}:members`;
    await fixture.redis.multi().del(key).hset(key, 'name', 'Ada').exec();
    await held.release();
    expect(await fixture.redis.hgetall(key)).toEqual({ name: 'Ada' });
  });

  test('a foreign sorted set in place of the holders is left alone, although permits are counted', async () => {
    const permits = fixture.client().semaphore('k', { permits: 2 });
    const held = await permits.acquire({ ttl: '1m' });
    const key = fixture.redisKey('k');
    await fixture.redis.del(key);
    await fixture.redis.zadd(key, Date.now() * 2, 'Grace');
    expect(await describeFailures(fixture, key, SHARED)).toEqual([
      'a sorted set without an expiry that contains "Grace"',
    ]);
    expect(await held.release()).toBe('lost');
    expect(await fixture.redis.pttl(key)).toBe(-1);
  });
});
