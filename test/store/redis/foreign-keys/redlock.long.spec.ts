import { isDeepStrictEqual } from 'node:util';
import { expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { RedlockServers } from '../../redlock/servers.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { describedBy, snapshot, FOREIGN_VALUES } from './things.js';

describeWithRedisServer("Foreign data in Redlock's keys", () => {
  const servers = RedlockServers.use(3);

  /**
   * Returns the distinct descriptions that errors give of foreign data on a majority of the servers; on a minority the
   * lock works. A failed release or a change to the data adds an entry.
   */
  async function describeFailures(put: (redis: Redis) => Promise<unknown>, key: string): Promise<string[]> {
    const client = await servers.connectedClient({ nodeTimeout: '5s' });
    const [first, second] = servers.redis as [Redis, Redis];
    const found = new Set<string>();
    await first.del(key);
    await put(first);
    const one = await snapshot(first, key);
    const lock = await client.acquire('k', { wait: '1m' });
    if ((await lock.release()) !== 'released') found.add('not released');

    await second.del(key);
    await put(second);
    const other = await snapshot(second, key);
    for (const wait of ['1m', 0] as const) found.add(describedBy(await rejection(client.acquire('k', { wait })), key));
    const after = [await snapshot(first, key), await snapshot(second, key)];
    if (!isDeepStrictEqual(after, [one, other])) found.add('something was written');
    await Promise.all(servers.redis.map(async (redis) => redis.del(key)));
    await servers.expectNothingLeft();
    return [...found];
  }

  test.each(FOREIGN_VALUES)('%s in place of a lock is reported', async (what, put) => {
    const key = servers.redisKey('k');
    expect(await describeFailures(async (redis) => put(redis, key), key)).toEqual([what]);
  });

  test.each(FOREIGN_VALUES.slice(2))('%s in place of the fence is reported', async (what, put) => {
    expect(await describeFailures(async (redis) => put(redis, servers.fence), servers.fence)).toEqual([what]);
  });

  test.each(['a text', 'nan', '99999999999999999999'])('%j as the fence is reported', async (text) => {
    const put = async (redis: Redis): Promise<unknown> => redis.set(servers.fence, text, 'EX', 3_600);
    expect(await describeFailures(put, servers.fence)).toEqual(['a string that is not a fencing token']);
  });

  test.each(FOREIGN_VALUES)(
    '%s in place of the queue is reported to the waiter, and the holder still releases',
    async (what, put) => {
      const [holder, other] = [await servers.connectedClient(), await servers.connectedClient({ nodeTimeout: '5s' })];
      const lock = await holder.acquire('k', { ttl: '1m' });
      const key = `${servers.redisKey('k')}:queue`;
      const before = await Promise.all(
        servers.redis.map(async (redis) => {
          await put(redis, key);
          return snapshot(redis, key);
        }),
      );
      const error = await rejection(other.acquire('k', { wait: '1m' }));
      expect(error).toHaveProperty(
        'details',
        expect.stringContaining(`stored as "${key}" in Redis: ${what}; it may be a live lock, so delete it only`),
      );
      expect(await lock.release()).toBe('released');
      expect(await Promise.all(servers.redis.map(async (redis) => snapshot(redis, key)))).toEqual(before);
      await Promise.all(servers.redis.map(async (redis) => redis.del(key)));
      await servers.expectNothingLeft();
    },
  );
});
