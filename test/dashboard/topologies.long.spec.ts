import { expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { startCluster, startNodes, startSentinelGroup } from '../../testkit/topologies/index.mjs';
import { LiveFeed } from '../../libs/redis-lock/src/dashboard/feed/live-feed.js';
import type { Frame } from '../../libs/redis-lock/src/dashboard/frames.js';
import { Reporter } from '../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { documentedPermissions, makeUser, refusals } from '../support/acl.js';
import { ClientFixture } from '../support/client-fixture.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../support/redis.js';
import { waitFor } from '../support/wait-for.js';

describeWithRedisServer('The dashboard receives locks and the reports of other processes', () => {
  const fixture = ClientFixture.of(() => ({}));

  /** A process that holds a lock for which its own callers wait, and another one that shows the page. */
  async function waitingAsShown(options: Partial<LockClientOptions>): Promise<number> {
    const reporting = fixture.client({ commandTimeout: LONG_COMMAND_TIMEOUT, ...options });
    const showing = fixture.client({ commandTimeout: LONG_COMMAND_TIMEOUT, ...options });
    new Reporter(reporting as never);
    await reporting.acquire('order:7', { wait: '10s', reentrant: false });
    for (let n = 0; n < 3; n++) reporting.run('order:7', () => undefined, { wait: '1m' }).catch(() => undefined);
    const frames: Frame[] = [];
    const leave = new LiveFeed(showing as never).add({
      key: undefined,
      send: (text) => frames.push(JSON.parse(text) as Frame),
    });
    fixture.closeLater(async () => leave());
    const rows = (): number[] =>
      frames.flatMap(({ locks }) => locks?.changed.find(({ key }) => key === 'order:7')?.waiting ?? []);
    await waitFor(() => rows().includes(3), { what: 'all callers are counted', timeoutMs: 30_000 });
    return rows().at(-1) ?? 0;
  }

  test('through Sentinels', async () => {
    const group = await startSentinelGroup({ replicas: 1 });
    fixture.closeLater(group.stop);
    expect(await waitingAsShown({ connection: group.connection })).toBe(3);
  });

  test('in a Cluster', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0 });
    fixture.closeLater(async () => cluster.stop());
    expect(await waitingAsShown({ connection: { cluster: cluster.seeds } })).toBe(3);
  });

  test('on Redlock servers', async () => {
    const nodes = await startNodes(3);
    fixture.closeLater(async () => Promise.all(nodes.map(async (node) => node.stop())));
    expect(await waitingAsShown({ nodes: nodes.map(({ url }) => url), nodeTimeout: '5s' })).toBe(3);
  });

  test('as a user with only the permissions for locks and SCAN', async () => {
    const server = await fixture.ownRedis();
    await makeUser([server], 'locks', [...documentedPermissions(fixture.prefix), '+scan']);
    expect(await waitingAsShown({ connection: { port: server.port, username: 'locks', password: 'secret' } })).toBe(3);
    expect(await refusals([server])).toEqual([]);
  });
});
