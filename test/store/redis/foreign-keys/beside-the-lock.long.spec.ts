import { expect, test } from '@jest/globals';
import { fencedDel, fencedSet, fenceKey, LockUnavailableError } from 'nestjs-redis-lock/core';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { untilQueued } from '../../../support/inspecting/queue.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { PLAIN, SHARED, snapshot, FOREIGN_VALUES, describeFailures, withStore, type Calls } from './things.js';

/** What is no counter of fencing tokens, though some of it is a number to Lua. */
const NO_TOKENS = ['a text', '', 'nan', 'inf', '99999999999999999999'];

describeWithRedisServer("Foreign data in a lock's auxiliary keys", () => {
  const fixture = LockFixture.use();

  test.each(FOREIGN_VALUES)('%s in place of the queue is reported to every caller', async (what, put) => {
    const key = `${fixture.redisKey('k')}:queue`;
    await put(fixture.redis, key);
    expect(await describeFailures(fixture, key, { ...PLAIN, ...SHARED })).toEqual([what]);
  });

  test.each(FOREIGN_VALUES)(
    "%s in place of a held lock's queue is left alone, and the lock is released",
    async (_, put) => {
      const [one, other] = [fixture.client(), fixture.client()];
      const locks = [
        await one.acquire('a', { ttl: '1m' }),
        await one.acquire('b', { ttl: '1m', minHold: '50ms' }),
        await one.semaphore('c', { permits: 1 }).acquire({ ttl: '1m' }),
        await one.acquire('d', { ttl: '1m' }),
        await one.acquire('e', { ttl: '1m', minHold: 1 }),
      ];
      // Another ttl: no hand-over within the process, so that the release would queue the next caller.
      const next = rejection(one.acquire('a', { ttl: '2m', wait: '1m' }));
      const queues = ['a', 'b', 'c', 'd', 'e'].map((key) => `${fixture.redisKey(key)}:queue`);
      for (const key of queues) await put(fixture.redis, key);
      const before = await Promise.all(queues.map(async (key) => snapshot(fixture.redis, key)));
      expect(await rejection(other.tryAcquire('a'))).toBeInstanceOf(LockUnavailableError);
      for (const lock of locks) expect(['released', 'kept']).toContain(await lock.release());
      expect(await next).toMatchObject({ details: expect.stringContaining(`stored as "${queues[0]}" in Redis`) });
      expect(await Promise.all(queues.map(async (key) => snapshot(fixture.redis, key)))).toEqual(before);
      for (const key of ['a', 'c', 'd', 'e']) expect(await other.isLocked(key)).toBe(false);
      // Who leaves without having had anything takes nothing out of it either.
      const left = await withStore(fixture, async (store) => store.release({ key: 'd', member: 'm#1', minHoldMs: 0 }));
      expect(left).toEqual({ status: 'lost' });
      expect(await Promise.all(queues.map(async (key) => snapshot(fixture.redis, key)))).toEqual(before);
    },
  );

  test("a string in place of a joined lock's queue doesn't keep a holder from leaving", async () => {
    const { fencingToken: token } = await fixture.client().acquire('k', { ttl: '1m' });
    await fixture.redis.set(`${fixture.redisKey('k')}:queue`, 'a text');
    await withStore(fixture, async (store) => {
      await store.join({ key: 'k', member: 'm#1', token, leaseMs: 60_000 });
      expect(await store.release({ key: 'k', member: 'm#1', minHoldMs: 0 })).toEqual({ status: 'released' });
    });
  });

  test.each(FOREIGN_VALUES)("%s in place of a semaphore's members is reported to every caller", async (what, put) => {
    const key = `${fixture.redisKey('k')}:members`;
    await put(fixture.redis, key);
    expect(await describeFailures(fixture, key, SHARED)).toEqual([what]);
  });

  test.each(FOREIGN_VALUES.slice(2))('%s in place of the fence is reported to every caller', async (what, put) => {
    const key = `${fixture.prefix}:fence`;
    await put(fixture.redis, key);
    expect(await describeFailures(fixture, key, { ...PLAIN, ...SHARED })).toEqual([what]);
  });

  test.each(NO_TOKENS)('%j as the fence is reported to every caller, and keeps its expiry', async (text) => {
    const key = `${fixture.prefix}:fence`;
    for (const args of [[], ['EX', '3600']]) {
      await fixture.redis.call('SET', key, text, ...args);
      expect(await describeFailures(fixture, key, { ...PLAIN, ...SHARED })).toEqual([
        'a string that is not a fencing token',
      ]);
    }
  });

  test.each(NO_TOKENS)('%j as the fence is reported by the health check', async (text) => {
    await fixture.redis.set(fixture.fence, text);
    const { problems } = await withStore(fixture, async (store) => store.ping(10_000));
    expect(problems).toMatchObject([{ reason: 'refusing' }]);
  });

  test("a fence that stops being a number doesn't prevent the holder's release, and is reported to the waiter", async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const [lock, permit] = [
      await holder.acquire('a', { ttl: '1m' }),
      await holder.semaphore('b', { permits: 1 }).acquire({ ttl: '1m' }),
    ];
    const waiting = [
      rejection(other.acquire('a', { wait: '1m' })),
      rejection(other.semaphore('b', { permits: 1 }).acquire({ wait: '1m' })),
    ];
    await Promise.all(['a', 'b'].map(async (key) => untilQueued(fixture, key, 1)));
    const fence = `${fixture.prefix}:fence`;
    await fixture.redis.set(fence, 'a text');
    await Promise.all([lock.release(), permit.release()]);
    for (const error of await Promise.all(waiting)) {
      expect(error).toBeInstanceOf(LockUnavailableError);
      expect(error).toHaveProperty(
        'details',
        expect.stringContaining(`stored as "${fence}" in Redis: a string that is`),
      );
    }
    expect(await fixture.redis.get(fence)).toBe('a text');
    await fixture.redis.del(fence);
    for (let permits = 0; permits < 2; permits++) {
      const again = await other.semaphore('b', { permits: 1 }).acquire({ wait: 0 });
      await again.release();
    }
    await fixture.expectNothingLeft();
  });

  test.each(FOREIGN_VALUES.slice(2))(
    '%s in place of a stored result is reported to the idempotent call, which does not run',
    async (what, put) => {
      const key = `${fixture.redisKey('k')}:answer`;
      await put(fixture.redis, key);
      expect(
        await describeFailures(fixture, key, { idempotent: async (client) => client.idempotent('k', () => 'ran') }),
      ).toEqual([what]);
    },
  );

  test.each(['a text', '!', '{"open": '])(
    '%j as a stored result is reported too, even while the lock is held',
    async (text) => {
      const key = `${fixture.redisKey('k')}:answer`;
      await fixture.redis.set(key, text, 'EX', 3_600);
      const client = fixture.client();
      const held = await fixture.client().acquire('k', { ttl: '1m' });
      const error = await rejection(client.idempotent('k', () => 'ran', { wait: '1m' }));
      expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', retryable: false });
      expect(error).toHaveProperty(
        'details',
        expect.stringMatching(
          /something else is stored.*followed by ":answer"\); it may be a live lock, so delete it only/,
        ),
      );
      expect(await fixture.redis.get(key)).toBe(text);
      expect(await held.release()).toBe('released');
    },
  );

  test.each(FOREIGN_VALUES)('%s in place of the highest token of fence() is reported', async (what, put) => {
    const key = `${fixture.redisKey('k')}:highest`;
    await put(fixture.redis, key);
    const says = what.startsWith('a string') ? 'a string that is not a fencing token' : what;
    expect(await describeFailures(fixture, key, { fence: async (client) => client.fence('k', 5) })).toEqual([says]);
  });

  test.each([...NO_TOKENS, '0', '-5', '1.5', ' 7 '])(
    '%j as the highest token is reported, and left alone',
    async (text) => {
      const key = `${fixture.redisKey('k')}:highest`;
      await fixture.redis.set(key, text, 'EX', 3_600);
      const fence: Calls = { fence: async (client) => client.fence('k', 5) };
      expect(await describeFailures(fixture, key, fence)).toEqual(['a string that is not a fencing token']);
      await fixture.redis.set(fenceKey('value'), text);
      expect(await rejection(fencedSet(fixture.redis, 'value', 'after', 5))).toHaveProperty('code', 'LOCK_UNAVAILABLE');
    },
  );

  test('fence() raises the stored highest token, but reports one without an expiry, since it always sets an expiry', async () => {
    const key = `${fixture.redisKey('k')}:highest`;
    await fixture.redis.set(key, '5', 'EX', 3_600);
    await fixture.client().fence('k', 7);
    expect(await fixture.redis.get(key)).toBe('7');
    await fixture.redis.set(key, '5');
    const fence: Calls = { fence: async (client) => client.fence('k', 7) };
    expect(await describeFailures(fixture, key, fence)).toEqual(['a string without an expiry']);
  });

  test.each(FOREIGN_VALUES)(
    '%s in place of the token of fencedSet and fencedDel prevents the write',
    async (_, put) => {
      const { redis } = fixture;
      await redis.set('value', 'before');
      const key = fenceKey('value');
      await put(redis, key);
      const before = await snapshot(redis, key);
      const writes = [async () => fencedSet(redis, 'value', 'after', 5), async () => fencedDel(redis, 'value', 5)];
      for (const write of writes) {
        expect(await rejection(write())).toMatchObject({
          code: 'LOCK_UNAVAILABLE',
          details: expect.stringContaining(`"${key}" in Redis does not contain a fencing token`),
        });
      }
      expect([await redis.get('value'), await snapshot(redis, key)]).toEqual(['before', before]);
    },
  );
});
