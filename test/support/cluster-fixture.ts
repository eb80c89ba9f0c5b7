import { afterAll, beforeAll } from '@jest/globals';
import { physicalKey } from '../../libs/redis-lock/src/store/redis/physical-key.js';
import { slotOf } from '../../libs/redis-lock/src/store/redis/cluster/hash-slots.js';
import { until } from '../../testkit/until.mjs';
import { ask } from '../../testkit/topologies/ask.mjs';
import { startCluster } from '../../testkit/topologies/index.mjs';
import { ClientFixture } from './client-fixture.js';
import { newRedis, LONG_COMMAND_TIMEOUT } from './redis.js';

/** A private Cluster for the tests of one `describe`, and clients of it. */
export class ClusterFixture extends ClientFixture {
  cluster!: Awaited<ReturnType<typeof startCluster>>;

  private constructor(options: Parameters<typeof startCluster>[0]) {
    super(() => ({ connection: { cluster: this.cluster.seeds }, commandTimeout: LONG_COMMAND_TIMEOUT }));
    beforeAll(async () => {
      this.cluster = await startCluster(options);
      // A short timeout forms the Cluster quickly, but would later mark a server as failed on a busy machine.
      await Promise.all(
        this.cluster.nodes.map(async (node) =>
          until(
            'a node takes its timeout',
            async () => (await ask(node, 'CONFIG', 'SET', 'cluster-node-timeout', 15_000)) === 'OK',
          ),
        ),
      );
    });
    afterAll(async () => this.cluster.stop());
  }

  static use(options: Parameters<typeof startCluster>[0] = {}): ClusterFixture {
    return new ClusterFixture(options);
  }

  slotOf(key: string): number {
    return slotOf(physicalKey(this.prefix, key));
  }

  /** This test's keys on all masters. */
  async redisKeys(): Promise<string[]> {
    const found = await Promise.all(
      this.cluster.nodes.map(async ({ url }) => {
        const redis = newRedis(url);
        const names = (await redis.role())[0] === 'master' ? await redis.keys(`${this.prefix}:*`) : [];
        redis.disconnect();
        return names;
      }),
    );
    return found.flat();
  }
}
