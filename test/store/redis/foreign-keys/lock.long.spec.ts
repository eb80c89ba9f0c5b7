import { expect, test } from '@jest/globals';
import { connected } from '../../../support/time/connected.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { callsOf, untilQueued } from '../../../support/inspecting/queue.js';
import { recordEvents, rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { documentedPermissions, makeUser, refusals } from '../../../support/servers/acl.js';
import { describeFailures, PLAIN, SHARED, snapshot, FOREIGN_VALUES, type Calls } from './things.js';

const LOOKING: Calls = {
  isLocked: async (client) => client.isLocked('k'),
  inspect: async (client) => client.semaphore('k', { permits: 2 }).inspect(),
};

describeWithRedisServer("Foreign data in a lock's key", () => {
  const fixture = LockFixture.use();

  test.each(FOREIGN_VALUES)('%s is reported to every caller immediately, and left alone', async (what, put) => {
    const key = fixture.redisKey('k');
    await put(fixture.redis, key);
    expect(await describeFailures(fixture, key, { ...PLAIN, ...SHARED, ...LOOKING })).toEqual([what]);
  });

  test.each<[string, Record<string, string | number>]>([
    ['page/12', { 'page/12': 7 }],
    ['user#17/3', { '@until': 5, 'user#17/3': 7 }],
    ['name', { 'a-1-b#1/1700000000000000': 7, name: 'Ada' }],
    ['@until', { '@until': 'x', 'a-1-b#1/1700000000000000': 7 }],
    ['@until', { '@until': 5 }],
    ['@holds', { '@holds': 'x', name: 'Ada' }],
  ])('a hash with an expiry and the field %s is not a lock, whatever other fields it has', async (field, fields) => {
    const key = fixture.redisKey('k');
    await fixture.redis.multi().hset(key, fields).expire(key, 3_600).exec();
    const calls = { ...PLAIN, ...SHARED, ...LOOKING };
    expect(await describeFailures(fixture, key, calls)).toEqual([`a hash that contains "${field}"`]);
  });

  test.each(['GET/200', 'user#17/3', 'user/17*2'])(
    'a sorted set with an expiry and %s is not a semaphore',
    async (name) => {
      const key = fixture.redisKey('k');
      await fixture.redis
        .multi()
        .zadd(key, Date.now() * 2, name)
        .expire(key, 3_600)
        .exec();
      const calls = { ...PLAIN, ...SHARED, ...LOOKING };
      expect(await describeFailures(fixture, key, calls)).toEqual([`a sorted set that contains "${name}"`]);
    },
  );

  test('causes no second attempt, and no command to leave the queue', async () => {
    await fixture.redis.hset(fixture.redisKey('k'), 'name', 'Ada');
    const client = fixture.client();
    await connected(client);
    const log = await fixture.commandLog();
    await rejection(client.acquire('k', { wait: '1m' }));
    expect(await log.scripts()).toEqual(['acquire']);
  });

  test('is also reported to the Redis user of docs/redis-setups.md', async () => {
    const { server } = fixture;
    await makeUser([server], 'limited', documentedPermissions(fixture.prefix));
    const client = fixture.client({ connection: server.url.replace('//', '//limited:secret@') });
    const key = fixture.redisKey('k');
    await fixture.redis.set(key, 'a text');
    expect(await describeFailures(fixture, key, { ...PLAIN, ...SHARED, ...LOOKING }, client)).toEqual([
      'a string without an expiry',
    ]);
    expect(await refusals([server])).toEqual([]);
  });

  test('a lock without an expiry gets no waiters, but its holder still renews and releases it', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const lock = await holder.acquire('k', { ttl: '1m' });
    const key = fixture.redisKey('k');
    await fixture.redis.persist(key);
    const [field] = await fixture.holds('k');
    const says = `a hash without an expiry that contains ${JSON.stringify(field?.slice(0, 60))}`;
    expect(await describeFailures(fixture, key, { ...PLAIN, isLocked: LOOKING['isLocked'] as never }, other)).toEqual([
      says,
    ]);
    await lock.extend();
    expect(await fixture.lease('k')).toBeGreaterThan(0);
    expect(await other.tryAcquire('k')).toBeNull();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('is also reported to a caller that is already waiting', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    await holder.acquire('k', { ttl: '1m' });
    const waiting = rejection(other.acquire('k', { wait: '1m' }));
    await untilQueued(fixture, 'k', 1);
    await fixture.redis.set(fixture.redisKey('k'), 'a text');
    expect(await waiting).toMatchObject({ code: 'LOCK_UNAVAILABLE', details: expect.stringContaining('a string') });
  });

  test.each(FOREIGN_VALUES)(
    '%s in place of a held lock makes the next renewal or the release report a loss',
    async (_, put) => {
      const client = fixture.client();
      const lost = recordEvents(client, 'lost');
      const [renewed, released, permit] = [
        await client.acquire('a', { ttl: '2s' }),
        await client.acquire('b', { ttl: '1m' }),
        await client.semaphore('c', { permits: 2 }).acquire({ ttl: '1m' }),
      ];
      const keys = ['a', 'b', 'c'].map((key) => fixture.redisKey(key));
      await fixture.redis.del(...keys);
      for (const key of keys) await put(fixture.redis, key);
      const before = await Promise.all(keys.map(async (key) => snapshot(fixture.redis, key)));
      expect([await released.release(), await permit.release()]).toEqual(['lost', 'lost']);
      await waitFor(() => renewed.signal.aborted);
      expect(lost.map(({ key, reason }) => [key, reason])).toEqual(['b', 'c', 'a'].map((key) => [key, 'taken']));
      expect(await Promise.all(keys.map(async (key) => snapshot(fixture.redis, key)))).toEqual(before);
    },
  );

  test('written into a held lock causes its loss, and is reported to every caller', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const locks = [await holder.acquire('k', { ttl: '1h' }), await holder.acquire('l', { ttl: '1h' })] as const;
    const key = fixture.redisKey('k');
    for (const each of [key, fixture.redisKey('l')]) await fixture.redis.hset(each, '@until', 'a text');
    expect(await rejection(locks[0].extend())).toMatchObject({ code: 'LOCK_LOST', reason: 'taken' });
    expect(await locks[1].release()).toBe('lost');
    expect(await describeFailures(fixture, key, { ...PLAIN, ...SHARED, ...LOOKING }, other)).toEqual([
      'a hash that contains "@until"',
    ]);
  });

  test('is distinguished from a lock of another kind', async () => {
    const client = fixture.client();
    const permit = await client.semaphore('shared', { permits: 2 }).acquire();
    const lock = await client.acquire('plain');
    const message = expect.stringContaining('a lock of another kind (plain, semaphore or read/write) is stored');
    const told = { code: 'LOCK_UNAVAILABLE', retryable: false, details: message };
    expect(await rejection(client.acquire('shared'))).toMatchObject(told);
    expect(await rejection(client.readWrite('plain').read.acquire())).toMatchObject(told);
    expect([await permit.release(), await lock.release()]).toEqual(['released', 'released']);
    await fixture.expectNothingLeft();
  });

  test('needs no extra checks: a free lock costs five commands inside Redis, and its release three', async () => {
    const client = fixture.client();
    await connected(client);
    const callsSince = async (work: () => Promise<unknown>): Promise<Record<string, number>> => {
      await fixture.redis.config('RESETSTAT');
      await work();
      const names = ['time', 'exists', 'set', 'hset', 'pexpire', 'pttl', 'hmget', 'del', 'get', 'hkeys', 'zrange'];
      const calls = await Promise.all(names.map(async (name) => [name, await callsOf(fixture, name)] as const));
      return Object.fromEntries(calls.filter(([, count]) => count > 0));
    };
    let lock: Awaited<ReturnType<typeof client.acquire>> | undefined;
    const acquired = await callsSince(async () => (lock = await client.acquire('k', { ttl: '1m' })));
    expect(acquired).toEqual({ time: 1, exists: 1, set: 1, hset: 1, pexpire: 1 });
    expect(await callsSince(async () => lock?.release())).toEqual({ exists: 1, hkeys: 1, del: 1 });
  });
});
