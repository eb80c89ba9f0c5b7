import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { startRedis, type RedisServer } from '../../../scripts/lib/servers.mjs';
import { describeWithRedisServer, newRedis } from '../../support/redis.js';
import { locksProperty } from './locks-property.js';
import { RedisWorld } from './redis-world.js';
import { runs, timeoutOf, violation } from './runs.js';
import { plain, shared } from './steps.js';

describeWithRedisServer('Random callers of the Redis store', () => {
  let server: RedisServer;
  let redis: Redis;

  beforeAll(async () => {
    server = await startRedis();
    redis = newRedis(server.url);
  });

  afterAll(async () => {
    redis.disconnect();
    await server.stop();
  });

  test.each([
    ['plain locks', plain],
    ['semaphores and read/write locks', shared],
  ])(
    'never exceed the capacity of %s, never wait forever, and leave nothing behind',
    async (_, { everything }) => {
      expect(
        await violation(
          locksProperty(() => new RedisWorld(server.url, redis), everything),
          runs(40),
        ),
      ).toBeUndefined();
    },
    timeoutOf(40),
  );
});
