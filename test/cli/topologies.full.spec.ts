import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { freePort } from '../../testkit/servers/index.ts';
import { startCluster, startNodes, startSentinelGroup } from '../../testkit/topologies/index.ts';
import { makeUser } from '../support/servers/acl.js';
import { ClientFixture } from '../support/fixtures/client-fixture.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT, newRedis } from '../support/servers/redis.js';
import { Certificate, describeWithTls } from '../store/redis/topologies/certificate.js';
import { cli, cliJson } from './support/cli.js';

const addresses = (servers: readonly { port: number }[]): string =>
  servers.map(({ port }) => `127.0.0.1:${port}`).join(',');

const TAKEN = { found: ['order:7'], codes: [0, 0, 1], errors: '', outcome: 'lost' };

describeWithRedisServer('The command line finds and force-releases a lock', () => {
  const fixture = ClientFixture.of(() => ({}));

  async function findAndRelease(
    options: Partial<LockClientOptions>,
    flags: readonly string[],
    env?: NodeJS.ProcessEnv,
  ) {
    const held = await fixture
      .client({ commandTimeout: LONG_COMMAND_TIMEOUT, ...options })
      .acquire('order:7', { wait: '10s' });
    const all = [...flags, '--prefix', fixture.prefix];
    const { json } = await cliJson<{ locks: { key: string }[] }>(['list', ...all], env);
    const before = await cli(['inspect', 'order:7', ...all], env);
    const release = await cli(['release', 'order:7', '--yes', ...all], env);
    const after = await cli(['inspect', 'order:7', ...all], env);
    const outcome = await held.release();
    const codes = [before.code, release.code, after.code];
    return { found: json.locks.map(({ key }) => key), codes, errors: release.stderr, outcome };
  }

  test('as a user whose password is in the environment, in another database', async () => {
    const server = await fixture.ownRedis();
    await makeUser([server], 'ops', ['~*', '&*', '+@all']);
    const connection = { port: server.port, db: 3, username: 'ops', password: 'secret' };
    const flags = ['--url', server.url, '--user', 'ops', '--db', '3'];
    expect(await findAndRelease({ connection }, flags, { REDIS_PASSWORD: 'secret' })).toEqual(TAKEN);
  });

  test('but does not report it as held if only a minority of Redlock servers confirms it', async () => {
    const [first, second, third] = await Promise.all([fixture.ownRedis(), fixture.ownRedis(), fixture.ownRedis()]);
    const nodes = [first.url, second.url, third.url];
    await third.stop();
    await fixture.client({ nodes, nodeTimeout: '2s' }).acquire('order:7', { wait: '10s', ttl: '10m', renew: false });
    const inspect = async (): Promise<string> =>
      (await cli(['inspect', 'order:7', '--node', nodes.join(','), '--prefix', fixture.prefix])).stdout;
    expect(await inspect()).toContain('order:7 is held (lock)');
    const redis = newRedis(second.url);
    fixture.closeLater(() => redis.disconnect());
    await redis.flushall();
    expect(await inspect()).toContain('order:7 may be held: 1 of 3 servers confirmed it (lock)');
  });

  test('through Sentinels', async () => {
    const group = await startSentinelGroup({ replicas: 1 });
    fixture.closeLater(group.stop);
    const { connection, sentinels } = group;
    expect(
      await findAndRelease({ connection }, ['--sentinel', addresses(sentinels), '--master-name', connection.name]),
    ).toEqual(TAKEN);
  });

  test('in a Cluster', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0 });
    fixture.closeLater(async () => cluster.stop());
    const [node] = cluster.nodes;
    expect(
      await findAndRelease({ connection: { cluster: cluster.seeds } }, ['--cluster', addresses(node ? [node] : [])]),
    ).toEqual(TAKEN);
  });

  test('on Redlock servers', async () => {
    const nodes = await startNodes(3);
    fixture.closeLater(async () => Promise.all(nodes.map(async (node) => node.stop())));
    const urls = nodes.map(({ url }) => url);
    expect(await findAndRelease({ nodes: urls, nodeTimeout: '5s' }, ['--node', urls.join(',')])).toEqual(TAKEN);
  });
});

describeWithTls('The command line finds a lock', () => {
  const fixture = ClientFixture.of(() => ({}));

  test('over TLS, with a certificate authority of your own', async () => {
    const certificate = new Certificate();
    fixture.closeLater(() => certificate.remove());
    const port = await freePort();
    await fixture.ownRedis(...certificate.serverArgs(port));
    const tls = { ca: readFileSync(certificate.file, 'utf8') };
    await fixture.client({ connection: { host: 'localhost', port, tls } }).acquire('order:7', { wait: '10s' });
    const flags = ['--url', `redis://localhost:${port}`, '--prefix', fixture.prefix];
    expect(await cli(['inspect', 'order:7', '--tls-ca', certificate.file, ...flags])).toMatchObject({ code: 0 });
    const distrustful = await cli(['inspect', 'order:7', '--tls', ...flags]);
    expect(distrustful).toMatchObject({ code: 2, stderr: expect.stringMatching(/certificate/) });
  });
});
