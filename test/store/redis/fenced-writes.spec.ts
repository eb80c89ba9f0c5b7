import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { Cluster, type Redis } from 'ioredis';
import { fencedDel, FencedError, fencedSet, fenceKey, LockArgumentError } from 'nestjs-redis-lock/core';
import { startCluster } from '../../../testkit/topologies/index.ts';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedis, describeWithRedisServer, testWithRedisServer } from '../../support/servers/redis.js';

const neverSent = async (): Promise<never> => Promise.reject(new Error('sent'));

describeWithRedis('A fenced write to Redis', () => {
  const fixture = LockFixture.use();
  let redis: Redis;
  let key: string;

  beforeEach(() => {
    ({ redis } = fixture);
    key = `${fixture.prefix}:value`;
  });

  test('is rejected if its holder was stopped past its lease and another holder has written', async () => {
    const late = fixture.process(new URL('../../support/processes/fenced-writer.mjs', import.meta.url), {
      to: 'redis',
    });
    const { fencingToken } = await late.waitForEvent('holding');
    late.kill('SIGSTOP');
    await fixture.client().run(
      'order',
      async (lock) => {
        expect(lock.fencingToken).toBeGreaterThan(Number(fencingToken));
        await fencedSet(redis, key, 'in time', lock);
      },
      { wait: '50s' },
    );
    late.kill('SIGCONT');
    late.writeLine('write');
    expect(await late.waitForEvent('rejected')).toMatchObject({ code: 'LOCK_FENCED' });
    expect(await redis.get(key)).toBe('in time');
    expect(await late.exit()).toEqual({ code: 0, signal: null });
  });

  test('accepts the same or a larger token, and reports how far a smaller one is behind', async () => {
    await fencedSet(redis, key, 'one', 5);
    await fencedSet(redis, key, 'two', 5);
    await fencedSet(redis, key, Buffer.from([0, 255]), { fencingToken: 9 });
    const error = await fencedSet(redis, key, 'late', 8).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(FencedError);
    expect(error).toMatchObject({ code: 'LOCK_FENCED', key, fencingToken: 8, newerToken: 9, httpStatus: 409 });
    expect(await redis.getBuffer(key)).toEqual(Buffer.from([0, 255]));
    expect(await redis.get(fenceKey(key))).toBe('9');
  });

  test('compares all 16 digits of a token', async () => {
    await fencedSet(redis, key, 'one', Number.MAX_SAFE_INTEGER);
    await expect(fencedSet(redis, key, 'late', Number.MAX_SAFE_INTEGER - 1)).rejects.toBeInstanceOf(FencedError);
    expect(await redis.get(fenceKey(key))).toBe(String(Number.MAX_SAFE_INTEGER));
  });

  test('deletes the value, and keeps earlier holders from restoring it', async () => {
    await fencedSet(redis, key, 'one', 5);
    await expect(fencedDel(redis, key, 4)).rejects.toBeInstanceOf(FencedError);
    await fencedDel(redis, key, 6);
    expect(await redis.exists(key)).toBe(0);
    await expect(fencedSet(redis, key, 'late', 5)).rejects.toBeInstanceOf(FencedError);
    expect(await redis.exists(key)).toBe(0);
  });

  test('keeps the value for its ttl, and the token for longer', async () => {
    await fencedSet(redis, key, 'one', 5, { ttl: '1h', keepFence: '2h' });
    expect(await redis.pttl(key)).toBeGreaterThan(3_000_000);
    expect(await redis.pttl(fenceKey(key))).toBeGreaterThan(7_000_000);
    await fencedSet(redis, key, 'two', 5);
    expect([await redis.pttl(key), await redis.pttl(fenceKey(key))]).toEqual([-1, -1]);
  });

  testWithRedisServer('works after the server has flushed its scripts', async () => {
    await fencedSet(redis, key, 'one', 5);
    await redis.script('FLUSH');
    await fencedSet(redis, key, 'two', 6);
    expect(await redis.get(key)).toBe('two');
  });

  test('refuses a key whose fence would be in another slot, but only in a Cluster', async () => {
    const inCluster = { isCluster: true, eval: neverSent, evalsha: neverSent };
    const prefixed = { ...inCluster, options: { keyPrefix: 'shop:' } };
    for (const [client, name] of [
      [inCluster, 'a}b{c'],
      [prefixed, 'order'],
    ] as const) {
      await expect(fencedSet(client, name, 'one', 5)).rejects.toThrow('give the key a hash tag');
    }
    await fencedSet(fixture.userClient({ keyPrefix: `${fixture.prefix}:` }), 'a}b{c', 'one', 5);
    expect(await redis.get(`${fixture.prefix}:a}b{c`)).toBe('one');
  });

  test.each([
    ['', 'one', 5, {}, 'the key is empty'],
    ['order', 5, 5, {}, 'must be a string or a Buffer'],
    ['order', 'one', 0, {}, 'the fencing token must be a positive integer (got 0)'],
    ['order', 'one', 1.5, {}, 'the fencing token must be a positive integer (got 1.5)'],
    ['order', 'one', '7', {}, 'the fencing token must be a positive integer (got 7)'],
    ['order', 'one', {}, {}, 'the fencing token must be a positive integer (got undefined)'],
    ['order', 'one', 5, { ttl: 0 }, 'option "ttl"'],
    ['order', 'one', 5, { keepFence: 'soon' }, 'option "keepFence"'],
  ])('refuses the arguments %j, %j, %j, %j', async (name, value, lock, options, message) => {
    const refused = await fencedSet(redis, name, value as never, lock as never, options as never).catch(
      (error: unknown) => error,
    );
    expect(refused).toBeInstanceOf(LockArgumentError);
    expect(String(refused)).toContain(message);
  });
});

describeWithRedisServer('A fenced write to a Cluster', () => {
  test.each(['order', 'order:{7}:value', '{order}', 'order:fence'])(
    'keeps "%s" and its fence in one slot',
    async (key) => {
      const servers = await cluster;
      const redis = new Cluster(servers.seeds.map(({ host, port }) => ({ host, port })));
      try {
        await fencedSet(redis, key, 'one', 9);
        await expect(fencedSet(redis, key, 'late', 8)).rejects.toBeInstanceOf(FencedError);
        expect(await redis.get(key)).toBe('one');
      } finally {
        redis.disconnect();
      }
    },
  );

  let cluster: ReturnType<typeof startCluster>;
  beforeAll(async () => {
    cluster = startCluster();
    await cluster;
  });
  afterAll(async () => (await cluster).stop());
});
