import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { freePort } from '../../testkit/servers/index.ts';
import { startCluster, startNodes, startSentinelGroup } from '../../testkit/topologies/index.ts';
import { Reporter } from '../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { Certificate, describeWithTls } from '../store/redis/topologies/certificate.js';
import { documentedPermissions, makeUser, refusals } from '../support/servers/acl.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { dashboard } from './support/dashboard-app.js';
import { PageStream } from './support/page-stream.js';

const SHOWN_AND_RELEASED = {
  processes: [
    { holding: [], waitingFor: ['order:7'], reports: false },
    { holding: ['order:7'], waitingFor: [], reports: true },
  ],
  response: [200, { released: [{ member: expect.any(String), told: expect.any(Boolean) }], removed: [] }],
  outcome: 'lost',
};

describeWithRedisServer('The dashboard shows the locks of other processes, and force-releases one', () => {
  const fixture = NestFixture.use();

  /** One process holds a lock and reports, one waits without reporting, and a third serves the page. */
  async function showAndRelease(options: Pick<LockClientOptions, 'connection' | 'nodes' | 'nodeTimeout'>) {
    const [reporting, silent] = [fixture.client(options), fixture.client(options)];
    new Reporter(reporting as never);
    const held = await reporting.acquire('order:7', { wait: '10s', reentrant: false });
    const next = silent.acquire('order:7', { wait: '1m' });
    await waitFor(async () => (await silent.inspect('order:7')).waiters[0]?.listening, { what: 'the other waits' });
    const server = await fixture.server({ lock: options, imports: [dashboard({ actions: true })] });
    const page = await PageStream.open(`${server.url}/locks?stream&lock=order%3A7`);
    fixture.closeLater(() => page.close());
    const rows = await page.until('all processes appear', ({ processes }) => {
      const busy = processes?.filter(({ holds, waits }) => holds + waits > 0);
      return busy?.length === 2 && busy.some(({ version }) => version) && busy;
    });

    for (let n = 0; n < 3; n++) reporting.run('order:7', () => undefined, { wait: '1m' }).catch(() => undefined);
    const { holders } = await page.until('the reported callers are counted too', ({ locks }) =>
      locks?.changed.find(({ key, waiting }) => key === 'order:7' && waiting === 4),
    );
    const release = { action: 'release', key: 'order:7', member: holders[0]?.member };
    const { status, json } = await server.post('/locks', release, { 'sec-fetch-site': 'same-origin' });
    const { fencingToken } = await next;
    await page.until('the next holder appears', ({ open }) => open?.holders[0]?.token === fencingToken);
    return {
      processes: rows.map(({ holding, waitingFor, version }) => ({ holding, waitingFor, reports: Boolean(version) })),
      response: [status, json],
      outcome: await held.release(),
    };
  }

  test('through Sentinels', async () => {
    const group = await startSentinelGroup({ replicas: 1 });
    fixture.closeLater(group.stop);
    expect(await showAndRelease({ connection: group.connection })).toEqual(SHOWN_AND_RELEASED);
  });

  test('in a Cluster', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0 });
    fixture.closeLater(async () => cluster.stop());
    expect(await showAndRelease({ connection: { cluster: cluster.seeds } })).toEqual(SHOWN_AND_RELEASED);
  });

  test('on Redlock servers', async () => {
    const nodes = await startNodes(3);
    fixture.closeLater(async () => Promise.all(nodes.map(async (node) => node.stop())));
    expect(
      await showAndRelease({ connection: undefined, nodes: nodes.map(({ url }) => url), nodeTimeout: '5s' }),
    ).toEqual(SHOWN_AND_RELEASED);
  });

  test('that is in its cooldown on Redlock servers', async () => {
    const nodes = await startNodes(3);
    fixture.closeLater(async () => Promise.all(nodes.map(async (node) => node.stop())));
    const lock = { connection: undefined, nodes: nodes.map(({ url }) => url), nodeTimeout: '5s' } as const;
    const server = await fixture.server({ lock, imports: [dashboard({ actions: true })] });
    await server.locks.run('report', () => undefined, { minHold: '10m' });
    await waitFor(async () => (await server.locks.inspect('report')).holders.length === 0);
    const request = { action: 'endCooldown', key: 'report', restMs: 600_000 };
    expect((await server.post('/locks', request, { 'sec-fetch-site': 'same-origin' })).json).toEqual({ isEnded: true });
    expect(await server.locks.run('report', () => 'ran', { wait: '10s' })).toBe('ran');
  });

  test('as a user with only the permissions for locks and SCAN', async () => {
    const server = await fixture.ownRedis();
    await makeUser([server], 'locks', [...documentedPermissions(fixture.prefix), '+scan']);
    expect(await showAndRelease({ connection: { port: server.port, username: 'locks', password: 'secret' } })).toEqual(
      SHOWN_AND_RELEASED,
    );
    expect(await refusals([server])).toEqual([]);
  });

  describeWithTls('over TLS', () => {
    test('with its own certificate authority', async () => {
      const [certificate, port] = [new Certificate(), await freePort()];
      fixture.closeLater(() => certificate.remove());
      await fixture.ownRedis(...certificate.serverArgs(port));
      const connection = { host: '127.0.0.1', port, tls: { ca: readFileSync(certificate.file) } };
      expect(await showAndRelease({ connection })).toEqual(SHOWN_AND_RELEASED);
    });
  });

  test('unless Redis refuses, which the status tells apart from an unknown outcome', async () => {
    const redis = await fixture.ownRedis();
    await makeUser([redis], 'locks', ['~other:*', '&*', '+@all']);
    const lock = { connection: { port: redis.port, username: 'locks', password: 'secret' } };
    const server = await fixture.server({ lock, imports: [dashboard({ actions: true })] });
    const release = { action: 'release', key: 'order:7' };
    const { status, json } = await server.post('/locks', release, { 'sec-fetch-site': 'same-origin' });
    expect([status, json]).toEqual([
      424,
      expect.objectContaining({ message: expect.stringContaining('lacks a permission') }),
    ]);
  });
});
