import { describe, expect, test } from '@jest/globals';
import { LockLostError } from 'nestjs-redis-lock/core';
import { expectBetween, certain } from '../../support/assertions/bounds.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { aborted, recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, testWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describe('Holding: each caller gets its own lease', () => {
  const fixture = VirtualFixture.use();

  test('a short lease after a long one in the same process stays short, also after renewals', async () => {
    const client = fixture.client();
    const long = await client.acquire('order', { ttl: '1h' });
    await long.extend('2h');
    const acquiring = client.acquire('order', { ttl: '2s', wait: '1m' });
    await long.release();

    const short = await acquiring;
    const leases = [await fixture.lease('order')];
    for (let n = 0; n < 3; n++) {
      await fixture.untilRenewed('order', 1);
      leases.push(await fixture.lease('order'));
    }
    for (const lease of leases) expectBetween(lease, 1_994, 2_000);
    expect(short.remaining).toBeLessThanOrEqual(certain(2_000));
    expect(await short.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a long lease after a short one in the same process is long from the start', async () => {
    const client = fixture.client();
    const short = await client.acquire('order', { ttl: '2s' });
    const acquiring = client.acquire('order', { ttl: '1h', wait: '1m' });
    await fixture.untilRenewed('order', 2);
    await short.release();

    const long = await acquiring;
    expectBetween(await fixture.lease('order'), 3_599_999, 3_600_000);
    expectBetween(long.remaining, certain(3_600_000) - 1, certain(3_600_000));
    expect(await long.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a fixed lease after a renewed one is not renewed, and expires', async () => {
    const client = fixture.client();
    const lost = recordEvents(client, 'lost');
    const renewed = await client.acquire('order', { ttl: '2s' });
    const acquiring = client.acquire('order', { ttl: 600, renew: false, wait: '1m' });
    await fixture.untilRenewed('order', 2);
    await renewed.release();

    const fixed = await acquiring;
    const log = await fixture.commandLog();
    expect((await aborted(fixed)).reason).toMatchObject({ reason: 'expired' });
    expect(await log.count('renew')).toBe(0);
    expect(lost).toEqual([expect.objectContaining({ fencingToken: fixed.fencingToken })]);
    await fixture.expectNothingLeft();
  });

  test('a lock without minHold after one with it is free as soon as it is released', async () => {
    const client = fixture.client();
    const resting = await client.acquire('order', { ttl: '1m', minHold: '1m' });
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    expect(await resting.release()).toBe('kept');
    // The cooldown is cut short, and the waiter's next poll finds that out.
    await fixture.redis.pexpire(fixture.redisKey('order'), 1);
    expect(await (await acquiring).release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('locks that are renewed together each keep their own lease', async () => {
    const client = fixture.client();
    const leases = { long: 2_550, middle: 2_400, short: 2_250 };
    const locks = await Promise.all(Object.entries(leases).map(async ([key, ttl]) => client.acquire(key, { ttl })));
    for (let n = 0; n < 3; n++) {
      await fixture.untilRenewed('long', 1);
      for (const [key, ttl] of Object.entries(leases)) expect(await fixture.lease(key)).toBeLessThanOrEqual(ttl);
    }
    expect(locks.map(({ held }) => held)).toEqual([true, true, true]);
    await Promise.all(locks.map(async (lock) => lock.release()));
    await fixture.expectNothingLeft();
  });

  test('extend reports a loss after the lease has expired, and the key stays free', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: 300, renew: false });
    await waitFor(async () => fixture.isFree('order'));
    expect(await rejection(lock.extend('1m'))).toBeInstanceOf(LockLostError);
    expect(await fixture.isFree('order')).toBe(true);
    await fixture.expectNothingLeft();
  });
});

// Counted from a slow reply, a lease would outlast its key in Redis, and two holders could overlap.
describe('Holding: a lease counts from when its command was sent', () => {
  const fixture = VirtualFixture.use();

  test('after a renewal', async () => {
    const lock = await fixture.client().acquire('order', { ttl: '30s', renew: '10s' });
    fixture.latency = 1_600;
    await fixture.sleep(12_000);
    fixture.latency = 0;
    expectBetween(lock.remaining, certain(30_000) - 2_005, certain(30_000) - 1_995);
    expect(lock.remaining).toBeLessThanOrEqual(await fixture.lease('order'));
    await lock.release();
  });

  test('after an extension', async () => {
    const lock = await fixture.client().acquire('order', { ttl: '5s', renew: false });
    fixture.latency = 800;
    await lock.extend('10s');
    fixture.latency = 0;
    expectBetween(lock.remaining, certain(10_000) - 802, certain(10_000) - 800);
    expect(lock.remaining).toBeLessThanOrEqual(await fixture.lease('order'));
    await lock.release();
  });
});

describeWithRedis('Holding: a lease that has ended on a real server', () => {
  const fixture = LockFixture.use();

  testWithRedisServer('a renewal that arrives after the release does not restore the lock', async () => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    const lock = await client.acquire('order', { ttl: '1m', renew: 100 });
    await waitFor(async () => (await log.count('renew')) > 0);
    expect(await lock.release()).toBe('released');

    // Replay the exact command that the client sent.
    const renewal = (await log.calls()).findLast(({ script }) => script === 'renew');
    const [name = '', ...args] = renewal?.command ?? [];
    await fixture.redis.call(name, ...args);
    expect(await fixture.isFree('order')).toBe(true);
    await fixture.expectNothingLeft();
  });

  testWithRedisServer(
    'a renewal that arrives under the next holder leaves that holder and its lease untouched',
    async () => {
      const client = fixture.client();
      const log = await fixture.commandLog();
      const lock = await client.acquire('order', { ttl: '1m', renew: 100 });
      await waitFor(async () => (await log.count('renew')) > 0);
      expect(await lock.release()).toBe('released');
      const next = await client.acquire('order', { ttl: 30_000, renew: false });
      const before = await fixture.redis.hgetall(fixture.redisKey('order'));

      const renewal = (await log.calls()).findLast(({ script }) => script === 'renew');
      const [name = '', ...args] = renewal?.command ?? [];
      await fixture.redis.call(name, ...args);
      expect(await fixture.redis.hgetall(fixture.redisKey('order'))).toEqual(before);
      expect(await fixture.lease('order')).toBeLessThanOrEqual(30_000);
      expect(await next.release()).toBe('released');
      await fixture.expectNothingLeft();
    },
  );

  test('extend reports a loss when the lock is missing in Redis, and the key stays free', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: '1m' });
    await fixture.redis.del(fixture.redisKey('order'));
    expect(lock.held).toBe(true);
    const error = await rejection(lock.extend('2m'));
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ reason: 'taken' });
    expect(lock.signal.reason).toBe(error);
    expect(await fixture.isFree('order')).toBe(true);
    await fixture.expectNothingLeft();
  });
});
