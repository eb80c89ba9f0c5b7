import { once } from 'node:events';
import { Socket } from 'node:net';
import { describe, expect, jest, test } from '@jest/globals';
import * as ioredis5 from 'ioredis5';
import * as ioredis6 from 'ioredis6';
import { socketOf } from '../../../../libs/redis-lock/src/store/redis/connection/redis-socket.js';
import { openCluster, openRedis } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import { sentinelConnectorOf } from '../../../../libs/redis-lock/src/store/redis/sentinel/sentinel-connector.js';
import { startCluster, startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';

const method = expect.any(Function);

describeWithRedisServer('The undocumented members that the library uses', () => {
  const fixture = LockFixture.use();

  describe.each([
    [5, ioredis5 as unknown as typeof ioredis6],
    [6, ioredis6],
  ])('are in ioredis %d', (_, { Redis, Cluster, AbstractConnector }) => {
    test('for a connection', async () => {
      const redis = openRedis(new Redis(fixture.server.url, { lazyConnect: true }), 10_000);
      fixture.closeLater(() => redis.disconnect());
      const readyCheck = jest.spyOn(redis, 'info');
      await once(redis, 'ready');
      expect(readyCheck.mock.calls).toEqual([[method]]);
      expect(socketOf(redis)).toBeInstanceOf(Socket);
      expect(Reflect.get(redis, 'connector')).toMatchObject({ connect: method, disconnect: method });
      expect(Object.keys(redis.condition ?? {})).toEqual(expect.arrayContaining(['auth', 'subscriber']));
      expect(redis.commandQueue).toHaveProperty('peekFront', method);
      await expect(redis.select(1_000_000)).rejects.toMatchObject({ name: 'ReplyError', command: { name: 'select' } });
    });

    test('for Sentinels', async () => {
      const group = await startSentinelGroup({ replicas: 1, sentinels: 1 });
      fixture.closeLater(group.stop);
      const redis = openRedis(new Redis({ ...group.connection, lazyConnect: true }), 10_000);
      fixture.closeLater(() => redis.disconnect());
      const check = jest.spyOn(sentinelConnectorOf(redis)!, 'check');
      await once(redis, 'ready');
      expect(check.mock.calls).toEqual([[{ role: 'master' }]]);
      expect(AbstractConnector.prototype).toMatchObject({ check: method, disconnect: method });
    });

    test('for a Cluster', async () => {
      await using servers = await startCluster({ masters: 1, replicasPerMaster: 0 });
      const cluster = openCluster(new Cluster(servers.seeds, { lazyConnect: true }), 10_000).on('error', () => {});
      fixture.closeLater(() => cluster.disconnect());
      const queries: unknown[][] = [];
      cluster.on('+node', (node: ioredis6.Redis) => {
        const duplicate = node.duplicate.bind(node);
        node.duplicate = (override) => {
          const connection = duplicate(override);
          queries.push(jest.spyOn(connection, 'cluster').mock.calls);
          return connection;
        };
      });
      await once(cluster, 'ready');
      const refreshed = once(cluster, 'refresh');
      cluster.refreshSlotsCache();
      await refreshed;
      expect(queries.flat()).toContainEqual(['SLOTS', method]);
      expect(cluster.slots[0]).toEqual([expect.stringMatching(/:\d+$/u)]);
      expect(Reflect.get(cluster, 'startupNodes')).toHaveLength(1);
    });
  });
});

test.each([undefined, { write: () => true }])("a stream that isn't a socket is left alone: %j", (stream) => {
  expect(socketOf({ stream } as unknown as ioredis6.Redis)).toBeUndefined();
});
