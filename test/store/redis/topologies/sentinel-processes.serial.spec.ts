import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startRedis, type RedisServer } from '../../../../testkit/servers/index.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { WorkerPool } from '../../../campaigns/history/worker-pool.js';
import { describeWithRedisServer, newRedis, uniquePrefix } from '../../../support/servers/redis.js';
import { leftOf, waitFor } from '../../../support/time/wait-for.js';

const PROCESSES = 10;
/** Shorter than a failover, so a lock that wasn't replicated expires before the new master grants another. */
const LEASES = [500, 900];

describeWithRedisServer('Ten processes, and a master with replicas and Sentinels', () => {
  let group: Awaited<ReturnType<typeof startSentinelGroup>>;
  let counters: RedisServer;

  beforeAll(async () => {
    [group, counters] = await Promise.all([startSentinelGroup(), startRedis()]);
  });
  afterAll(async () => {
    await Promise.all([group.stop(), counters.stop()]);
  });

  test('all keep working without overlap, and with growing tokens, when the master is killed', async () => {
    const prefix = uniquePrefix();
    const { connection } = group;
    const pool = new WorkerPool({
      servers: () => ({ connection }),
      prefix,
      counterUrl: counters.url,
      processes: PROCESSES,
      callers: 2,
      ttls: LEASES,
      fair: 0.3,
    });
    try {
      await pool.progress(2, 100, pool.alive, 120_000);
      const failed = await group.currentMaster();
      await failed.kill();
      await waitFor(async () => (await group.currentMaster()) !== failed, { timeoutMs: 60_000 });
      await pool.progress(2, 100, pool.alive, 120_000);
      const outcome = await pool.finish();
      expect(outcome).toEqual({ violations: [], failed: [], errors: '' });
      // About 2 s until the Sentinels agree, and what the clients need to find the new master.
      expect(pool.longestGap()).toBeLessThan(60_000);

      const redis = newRedis((await group.currentMaster()).url);
      const left = async (): Promise<string[]> =>
        (await redis.keys(`${prefix}*`)).filter((key) => !key.endsWith(':fence'));
      expect(await leftOf(left).finally(() => redis.disconnect())).toEqual([]);
    } finally {
      pool.kill();
    }
  }, 400_000);
});
