import { afterEach, expect, test } from '@jest/globals';
import { startCluster, startNodes, startSentinelGroup } from '../../testkit/topologies/index.ts';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { runDoctor } from './support/cli.js';

const addresses = (servers: readonly { port: number }[]): string =>
  servers.map(({ port }) => `127.0.0.1:${port}`).join(',');

/** What docs/dashboard-and-cli.md and docs/redis-setups.md recommend. */
const PERSISTENT = ['--appendonly', 'yes', '--appendfsync', 'everysec'];
const REPLICATED = [...PERSISTENT, '--min-replicas-to-write', '1', '--min-replicas-max-lag', '10'];

const HEALTHY = { code: 0, ok: true, findings: [] };

describeWithRedisServer('A setup that follows the documentation', () => {
  let stop: (() => Promise<unknown>) | undefined;

  afterEach(async () => stop?.());

  test('passes every check as a single server', async () => {
    const [server] = await startNodes(1, { args: PERSISTENT });
    stop = async () => server?.stop();
    expect(await runDoctor(['--url', server?.url ?? ''])).toMatchObject({ ...HEALTHY, checks: 16 });
  });

  test('passes every check as a master with replicas and Sentinels', async () => {
    const group = await startSentinelGroup({ args: REPLICATED });
    stop = group.stop;
    expect(
      await runDoctor(['--sentinel', addresses(group.sentinels), '--master-name', group.connection.name]),
    ).toMatchObject({ ...HEALTHY, checks: 19 });
  });

  test('passes every check as a Cluster', async () => {
    const cluster = await startCluster({ args: REPLICATED });
    stop = async () => cluster.stop();
    expect(await runDoctor(['--cluster', addresses(cluster.nodes)])).toMatchObject({ ...HEALTHY, checks: 18 });
  });

  test('passes every check as three Redlock servers', async () => {
    const nodes = await startNodes(3, { args: ['--appendonly', 'yes', '--appendfsync', 'always'] });
    stop = async () => Promise.all(nodes.map(async (node) => node.stop()));
    expect(await runDoctor(nodes.flatMap(({ url }) => ['--node', url]))).toMatchObject({ ...HEALTHY, checks: 18 });
  });
});
