import { expect, test } from '@jest/globals';
import { ask } from '../../../testkit/topologies/ask.ts';
import { DurableRedis } from '../../../scripts/siege/durable-redis.ts';
import { describeWithRedisServer } from '../../support/servers/redis.js';

describeWithRedisServer('A Redis server that persists its data', () => {
  const reserve = (redis: DurableRedis, id: number): Promise<unknown> =>
    ask(redis.server, 'ZADD', 'reserved', id, `order-${id}`);
  const reserved = (redis: DurableRedis): Promise<unknown> => ask(redis.server, 'ZRANGE', 'reserved', 0, -1);

  test('restarts with its data, or without it and reports the lost orders', async () => {
    const redis = await DurableRedis.start('always', 'reserved');
    try {
      await reserve(redis, 1);
      await redis.restart();
      expect([await reserved(redis), redis.losses]).toEqual([['order-1'], []]);
      await redis.restartEmpty();
      expect([await reserved(redis), redis.losses]).toEqual([[], [{ at: expect.any(Number), orders: ['order-1'] }]]);
    } finally {
      await redis.stop();
    }
  });

  test('loses its last second in a power cut, and no more', async () => {
    const redis = await DurableRedis.start('everysec', 'reserved');
    try {
      const began = performance.now();
      let last = 0;
      while (performance.now() - began < 1_500) await reserve(redis, ++last);
      await redis.cutPower();
      const kept = (await reserved(redis)) as string[];
      expect(kept.length).toBeGreaterThan(0);
      expect(kept.length).toBeLessThan(last);
      const lost = Array.from({ length: last - kept.length }, (_, index) => `order-${kept.length + index + 1}`);
      expect(redis.losses).toEqual([{ at: expect.any(Number), orders: lost }]);
    } finally {
      await redis.stop();
    }
  });
});
