import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { startCluster, startNodes, startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { connected } from '../../../support/time/connected.js';
import { describeWithRedisServer, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { makeUser } from '../../../support/servers/acl.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';

interface Topology {
  readonly servers: readonly RedisServer[];
  stop(): Promise<unknown>;
  /** For a user of that name. */
  options(user: { username: string; password: string }): Partial<LockClientOptions>;
}

/** What is sent beside the scripts; a Cluster must tell its slots. */
const FORBIDDEN = 'info script client select subscribe publish pubsub wait cluster|info'.split(' ');

const TOPOLOGIES: [string, () => Promise<Topology>][] = [
  [
    'a master of Sentinels',
    async () => {
      const { nodes: servers, connection, stop } = await startSentinelGroup({ replicas: 1 });
      return { servers, stop, options: (user) => ({ connection: { ...connection, ...user } }) };
    },
  ],
  [
    'a Cluster',
    async () => {
      const cluster = await startCluster({ masters: 3, replicasPerMaster: 0 });
      return {
        servers: cluster.nodes,
        stop: async () => cluster.stop(),
        options: (redisOptions) => ({ connection: { cluster: cluster.seeds, options: { redisOptions } } }),
      };
    },
  ],
  [
    'independent nodes',
    async () => {
      const servers = await startNodes(3);
      return {
        servers,
        stop: async () => Promise.all(servers.map(async (server) => server.stop())),
        options: (user) => ({ connection: undefined, nodes: servers.map(({ port }) => ({ port, ...user })) }),
      };
    },
  ],
];

describeWithRedisServer('A user that may only run the lock scripts', () => {
  describe.each(TOPOLOGIES)('on %s', (_, start) => {
    let topology: Topology;
    const fixture = ClientFixture.of(() => ({}));

    beforeAll(async () => {
      topology = await start();
    });
    afterAll(async () => topology.stop());

    test('is served, even after reconnecting, and each cause is logged once', async () => {
      const username = fixture.prefix;
      const rights = ['~*', '&*', '+@all', ...FORBIDDEN.map((command) => `-${command}`)];
      await makeUser(topology.servers, username, rights);
      const options = { ...topology.options({ username, password: 'secret' }), backoff: { initial: 20, max: 100 } };
      const ignored = { warn: (): void => undefined };
      const [holder, waiter] = [fixture.client({ ...options, logger: ignored }), fixture.client(options)];
      const causes = (): string[] => fixture.warnings.filter((warning) => !/Redis is (unreachable|back)/.test(warning));
      for (let connection = 0; connection < 3; connection++) {
        await Promise.all([holder, waiter].map(connected));
        const lock = await holder.acquire('order', { ttl: '1m', wait: '30s' });
        const waiting = waiter.acquire('order', { wait: '30s' });
        await waitFor(() => causes().length >= 2);
        expect(await lock.release()).toBe('released');
        expect(await (await waiting).release()).toBe('released');
        await Promise.all(topology.servers.map(disconnectAll));
      }
      expect(causes().sort()).toEqual([
        expect.stringMatching(/^\[EVICTION_ENABLED\] This Redis has no INFO \(NOPERM/),
        expect.stringMatching(/^\[PUBSUB_REFUSED\] Redis refuses pub\/sub \(NOPERM/),
      ]);
    });
  });
});

async function disconnectAll({ url }: RedisServer): Promise<void> {
  const redis = newRedis(url);
  await redis.call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes');
  redis.disconnect();
}
