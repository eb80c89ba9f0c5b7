import { describe, expect, test } from '@jest/globals';
import { RESERVED_TOKENS } from 'nestjs-redis-lock/store';
import { describeWithRedis, newRedis } from '../../support/servers/redis.js';
import { MINUTE, StoreFixture } from './store-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('The Redis store', () => {
  const fixture = StoreFixture.use();

  describe('data in Redis', () => {
    test('a hold is the hash field <member>/<token>, whose value is the end of the lease', async () => {
      const token = await fixture.acquire('host-1-abc#7', { leaseMs: MINUTE });
      expect(await fixture.redis.type(fixture.redisKey('k'))).toBe('hash');
      expect(await fixture.redis.hgetall(fixture.redisKey('k'))).toEqual({
        [`host-1-abc#7/${token}`]: String(Math.floor(token / 1000) + MINUTE),
      });
      expect(await fixture.redisKeys()).toEqual([fixture.fence, fixture.redisKey('k')]);
    });

    test('the hash expires with the lease', async () => {
      await fixture.acquire('m#1', { leaseMs: MINUTE });
      const left = await fixture.redis.pttl(fixture.redisKey('k'));
      expect(left).toBeGreaterThan(MINUTE / 2);
      expect(left).toBeLessThanOrEqual(MINUTE);
    });

    test("a renewal updates both the field's value and the expiry", async () => {
      const token = await fixture.acquire('m#1', { leaseMs: MINUTE });
      expect(await fixture.renew(token, 10 * MINUTE)).toBe('renewed');
      const [end] = await fixture.redis.hvals(fixture.redisKey('k'));
      const [seconds, micros] = await fixture.redis.time();
      const left = Number(end) - (Number(seconds) * 1000 + Number(micros) / 1000);
      expect(left).toBeGreaterThan(9 * MINUTE);
      expect(left).toBeLessThanOrEqual(10 * MINUTE);
      expect(await fixture.redis.pttl(fixture.redisKey('k'))).toBeGreaterThan(9 * MINUTE);
    });

    test("a token is the server's time in µs, with all 16 digits", async () => {
      const [before, beforeMicros] = await fixture.redis.time();
      const token = await fixture.acquire();
      const [after, afterMicros] = await fixture.redis.time();
      expect(token).toBeGreaterThanOrEqual(Number(before) * 1e6 + Number(beforeMicros));
      expect(token).toBeLessThanOrEqual(Number(after) * 1e6 + Number(afterMicros));
      // tostring would have made 1.7e+15 of it.
      expect(await fixture.redis.hkeys(fixture.redisKey('k'))).toEqual([expect.stringMatching(/^m#1\/\d{16}$/)]);
      expect(await fixture.redis.get(fixture.fence)).toMatch(/^\d{16}$/);
    });

    test('the fence is a permanent string with the highest number issued', async () => {
      await fixture.acquire('m#1', { key: 'a' });
      const token = await fixture.acquire('m#2', { key: 'b' });
      expect(await fixture.redis.type(fixture.fence)).toBe('string');
      expect(await fixture.redis.get(fixture.fence)).toBe(String(token + RESERVED_TOKENS));
      expect(await fixture.redis.pttl(fixture.fence)).toBe(-1);
    });

    test('minHold turns the hold into the cooldown field @rest, which expires by itself', async () => {
      const token = await fixture.acquire('m#1', { leaseMs: MINUTE });
      expect(await fixture.release(token, { minHoldMs: MINUTE / 2 })).toBe('kept');
      expect(await fixture.redis.hgetall(fixture.redisKey('k'))).toEqual({ '@rest': `m#1/${token}` });
      const left = await fixture.redis.pttl(fixture.redisKey('k'));
      expect(left).toBeGreaterThan(0);
      expect(left).toBeLessThanOrEqual(MINUTE / 2);
      expect(await fixture.store.inspect('k')).toMatchObject({ status: 'held', holder: 'minHold', token: 0 });
      const asked = await fixture.store.acquire({ key: 'k', member: 'm#2', leaseMs: MINUTE, withinMs: MINUTE });
      expect(asked).toMatchObject({ status: 'held', holder: 'minHold', token: 0, lastToken: token });
    });

    test('a trace replaces the previous one', async () => {
      for (const text of ['first', 'second']) await fixture.store.keepTrace({ key: 'k', text, keepMs: MINUTE });
      expect(await fixture.store.readTrace('k')).toBe('second');
    });

    test('nothing but the fence is left after the release', async () => {
      for (const key of ['k', '{tag}k', '}{', 'a b\n💰']) {
        const token = await fixture.acquire('m#1', { key });
        await fixture.renew(token, 2 * MINUTE, { key });
        expect(await fixture.release(token, { key })).toBe('released');
      }
      expect(await fixture.redisKeys()).toEqual([fixture.fence]);
    });

    test('nothing but the fence is left after the lease expires', async () => {
      await fixture.acquire('m#1', { leaseMs: 20 });
      await waitFor(async () => (await fixture.redisKeys()).length === 1);
      expect(await fixture.redisKeys()).toEqual([fixture.fence]);
    });

    test('inspecting, a failed attempt and a release without a hold leave nothing behind', async () => {
      await fixture.store.inspect('k');
      expect(await fixture.renew(1, MINUTE)).toBe('gone');
      expect(await fixture.release(1)).toBe('lost');
      expect(await fixture.redisKeys()).toEqual([]);
    });
  });

  describe('fencing tokens', () => {
    test('grow although the counter was lost', async () => {
      const first = await fixture.acquire();
      await fixture.release(first);
      await fixture.redis.del(fixture.fence);
      expect(await fixture.acquire('m#2')).toBeGreaterThan(first);
    });

    test('grow although the counter is ahead of the clock', async () => {
      const ahead = (Date.now() + 24 * 60 * MINUTE) * 1000;
      await fixture.redis.set(fixture.fence, String(ahead));
      expect(await fixture.acquire('m#1', { key: 'a' })).toBe(ahead + 1);
      expect(await fixture.acquire('m#2', { key: 'b' })).toBe(ahead + 2 + RESERVED_TOKENS);
      expect(await fixture.redis.get(fixture.fence)).toBe(String(ahead + 2 + 2 * RESERVED_TOKENS));
    });

    test("stay the same when the owner repeats its acquire, which doesn't advance the counter", async () => {
      const token = await fixture.acquire();
      expect(await fixture.acquire()).toBe(token);
      expect(await fixture.redis.get(fixture.fence)).toBe(String(token + RESERVED_TOKENS));
      expect(await fixture.redis.hlen(fixture.redisKey('k'))).toBe(1);
    });

    test('do not keep a released lock in Redis while the counter is ahead of the clock', async () => {
      await fixture.redis.set(fixture.fence, String((Date.now() + 24 * 60 * MINUTE) * 1000));
      expect(await fixture.release(await fixture.acquire())).toBe('released');
      expect(await fixture.redisKeys()).toEqual([fixture.fence]);
    });

    test('do not lengthen minHold while the counter is ahead of the clock', async () => {
      await fixture.redis.set(fixture.fence, String((Date.now() + 24 * 60 * MINUTE) * 1000));
      expect(await fixture.release(await fixture.acquire('m#1', { leaseMs: 10 * MINUTE }), { minHoldMs: MINUTE })).toBe(
        'kept',
      );
      expect(await fixture.redis.pttl(fixture.redisKey('k'))).toBeLessThanOrEqual(MINUTE);
    });
  });

  test("neither uses, changes nor closes the user's client", async () => {
    const theirs = newRedis(fixture.url, { keyPrefix: 'theirs:', stringNumbers: true, lazyConnect: true });
    const options = { ...theirs.options };
    const token = await fixture.acquire('m#1', { by: fixture.open(theirs) });
    expect(await fixture.redis.hkeys(fixture.redisKey('k'))).toEqual([`m#1/${token}`]);
    expect(theirs.status).toBe('wait');
    expect(theirs.options).toEqual(options);
    theirs.disconnect();
  });
});
