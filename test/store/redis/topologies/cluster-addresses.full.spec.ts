import { expect, jest, test } from '@jest/globals';
import type { Cluster, ClusterOptions } from 'ioredis';
import { ClusterConnection } from '../../../../libs/redis-lock/src/store/redis/cluster/cluster-connection.js';
import { ask } from '../../../../testkit/topologies/ask.ts';
import { startCluster } from '../../../../testkit/topologies/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

describeWithRedisServer('A Cluster whose server changes its address', () => {
  const fixture = LockFixture.use();

  /** A Cluster of one server, which is given by name, but known by the address of a proxy until `move()`. */
  async function connect() {
    const server = await fixture.ownRedis('--cluster-enabled', 'yes', '--cluster-announce-ip', '127.0.0.1');
    await ask(server, 'CLUSTER', 'ADDSLOTS', ...Array.from({ length: 16_384 }, (_, slot) => slot));
    const proxy = await fixture.proxy(server.port);
    const address = `127.0.0.1:${server.port}`;
    const natMap = { [address]: { host: '127.0.0.1', port: proxy.port } };
    const dnsLookup = jest.fn<NonNullable<ClusterOptions['dnsLookup']>>((_, done) => done(null, '127.0.0.1'));
    const warn = jest.fn();
    const nodes = jest.fn(() => [{ host: 'redis.invalid', port: server.port }]);
    const connection = new ClusterConnection({
      source: {
        get cluster() {
          return nodes();
        },
        options: { natMap, dnsLookup },
      },
      commandTimeoutMs: 10_000,
      scripts: [],
      warnings: { warn },
    });
    fixture.closeLater(async () => connection.close());
    await connection.untilReady('order', 20_000, 'order');
    return { server, proxy, address, connection, nodes, dnsLookup, warn, move: () => delete natMap[address] };
  }

  test.each(['', ', also after a getter has thrown'])(
    'returns to the given name when no known address replies%s',
    async (throws) => {
      const { proxy, address, connection, nodes, move } = await connect();
      if (throws)
        nodes.mockImplementationOnce(() => {
          throw new Error('ENOENT');
        });
      proxy.close();
      move();
      await waitFor(() => !connection.serverFor('order')?.isReady);
      await connection.untilReady('order', 20_000, 'order');
      expect(connection.lockServers().map(({ name }) => name)).toEqual([address]);
    },
  );

  test('ends a subscription at an address that has left the Cluster', async () => {
    const { connection, move } = await connect();
    const inbox = connection.openInbox();
    fixture.closeLater(() => inbox?.disconnect());
    await waitFor(() => inbox?.status === 'ready');
    move();
    expect(await waitFor(() => inbox?.status === 'end')).toBe(true);
  });

  test('keeps a subscription at a master that has become a replica', async () => {
    await using cluster = await startCluster({ masters: 1, replicasPerMaster: 1 });
    const source = { cluster: cluster.seeds };
    const connection = new ClusterConnection({
      source,
      commandTimeoutMs: 10_000,
      scripts: [],
      warnings: { warn() {} },
    });
    fixture.closeLater(async () => connection.close());
    await connection.untilReady('order', 20_000, 'order');
    const inbox = connection.openInbox()!;
    fixture.closeLater(() => inbox.disconnect());
    await waitFor(() => inbox.status === 'ready');
    // The table is edited, because a real one can omit the old master for a moment after a failover.
    const discovery = Reflect.get(Reflect.get(connection, 'discovery'), 'cluster') as Cluster;
    const ports = [cluster.nodes.find(({ port }) => port !== inbox.options.port)!.port, inbox.options.port];
    discovery.slots.fill(ports.map((port) => `127.0.0.1:${port}`));
    discovery.emit('refresh');
    expect(inbox.stream.writable).toBe(true);
  });

  test('neither starts over nor warns if only new connections fail', async () => {
    const { server, dnsLookup, warn } = await connect();
    const admin = fixture.userClient({ enableReadyCheck: false }, server.url);
    await admin.config('SET', 'maxclients', 1);
    await waitFor(async () => /rejected_connections:[2-9]/.test(await admin.info('stats')));
    expect(dnsLookup).toHaveBeenCalledTimes(1);
    expect(warn).not.toHaveBeenCalled();
  });
});
