import { expect, test } from '@jest/globals';
import { ask } from '../../testkit/topologies/ask.ts';
import { startCluster, startSentinelGroup } from '../../testkit/topologies/index.ts';
import { ClientFixture } from '../support/fixtures/client-fixture.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { cli, runDoctor, withoutLatencyWarnings } from './support/cli.js';

const ALWAYS = ['--appendonly', 'yes', '--appendfsync', 'always'];

describeWithRedisServer('The doctor reports', () => {
  const fixture = ClientFixture.of(() => ({}));

  async function redlock(...urls: readonly string[]): Promise<readonly string[]> {
    return withoutLatencyWarnings((await runDoctor(['--node', urls.join(',')])).findings);
  }

  test('an even number of Redlock servers', async () => {
    const [one, two] = [await fixture.ownRedis(...ALWAYS), await fixture.ownRedis(...ALWAYS)];
    expect(await redlock(one.url, two.url)).toEqual(['FAIL node count: 2 nodes']);
  });

  test('a Redlock server that is listed twice', async () => {
    const [one, two] = [await fixture.ownRedis(...ALWAYS), await fixture.ownRedis(...ALWAYS)];
    expect(await redlock(one.url, two.url, `redis://localhost:${one.port}`)).toEqual([
      `FAIL independence: 127.0.0.1:${one.port} and localhost:${one.port} are the same server`,
    ]);
  });

  test('a Redlock server that is a replica of another', async () => {
    const [one, two] = [await fixture.ownRedis(...ALWAYS), await fixture.ownRedis(...ALWAYS)];
    const replica = await fixture.ownRedis(...ALWAYS, '--replicaof', `127.0.0.1 ${one.port}`);
    expect(await redlock(one.url, two.url, replica.url)).toContainEqual(
      `FAIL independence: 127.0.0.1:${replica.port} is a replica of 127.0.0.1:${one.port}`,
    );
  });

  test('a Redlock server that can lose its locks, and another that is unreachable', async () => {
    const [one, two] = [await fixture.ownRedis(...ALWAYS), await fixture.ownRedis('--appendonly', 'yes')];
    const away = await fixture.ownRedis();
    await away.stop();
    expect(await redlock(one.url, two.url, away.url)).toEqual([
      expect.stringMatching(/^FAIL connection: .*ECONNREFUSED/),
      'WARN persistence: appendfsync everysec: a node that restarts without its locks breaks mutual exclusion',
    ]);
  });

  test('too few Sentinels, and a master that grants locks when it is cut off', async () => {
    const group = await startSentinelGroup({ replicas: 1, sentinels: 1, args: ['--appendonly', 'yes'] });
    fixture.closeLater(group.stop);
    const { findings } = await runDoctor([
      '--sentinel',
      `127.0.0.1:${group.sentinels[0]?.port}`,
      '--master-name',
      group.connection.name,
    ]);
    expect(withoutLatencyWarnings(findings)).toEqual([
      'WARN min-replicas: A master that is cut off from its replicas still grants locks',
      'WARN sentinels: 1 Sentinel, quorum 1: if one fails, failover is impossible',
    ]);
  });

  test("a Sentinel's default down-after-milliseconds, which outlasts the default lease", async () => {
    const group = await startSentinelGroup({ replicas: 1, sentinels: 1, downAfterMs: 30_000 });
    fixture.closeLater(group.stop);
    const { port } = group.sentinels[0] ?? {};
    const { findings } = await runDoctor(['--sentinel', `127.0.0.1:${port}`, '--master-name', group.connection.name]);
    expect(findings).toContain(
      'WARN failover time: A master counts as down after 30s: if it crashes, locks with the default ttl of 30s can expire ' +
        'before the failover ends',
    );
  });

  test('unserved slots of a Cluster, and a node that has failed', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0, args: ['--appendonly', 'yes'] });
    fixture.closeLater(async () => cluster.stop());
    const [first, second, third] = cluster.nodes;
    if (!first || !second || !third) throw new Error('There are no three nodes');
    await Promise.all([ask(first, 'CLUSTER', 'DELSLOTS', 0), ask(second, 'CLUSTER', 'DELSLOTS', 0)]);
    await third.kill();
    await waitFor(async () => / master,fail /.test(String(await ask(first, 'CLUSTER', 'NODES'))), {
      what: 'the others know that the third node has failed',
    });
    const { findings } = await runDoctor(['--cluster', `127.0.0.1:${first.port}`]);
    expect(findings).toContainEqual('FAIL slots: 1 of 16384 slots are not served, so their locks are unavailable');
    expect(findings).toContainEqual(expect.stringMatching(/^WARN nodes: Failing: 127\.0\.0\.1:\d+ \(master,fail\)$/));
    expect(findings).toContainEqual(expect.stringMatching(/^FAIL connection: .*ECONNREFUSED/));
    const { stdout } = await cli(['doctor', '--cluster', `127.0.0.1:${first.port}`]);
    expect(stdout).toContain('If that server had no replica, skip CLUSTER REPLICATE');
  });
});
