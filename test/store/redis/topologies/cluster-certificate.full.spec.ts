import { readFileSync } from 'node:fs';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createRequire } from 'node:module';
import type { ConnectionOptions, PeerCertificate, TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { Cluster, Redis } from 'ioredis';
import { clusterTls } from '../../../../libs/redis-lock/src/store/redis/cluster/cluster-tls.js';
import { freePort } from '../../../../testkit/servers/index.ts';
import { startCluster } from '../../../../testkit/topologies/index.ts';
import { runDoctor } from '../../../cli/support/cli.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { LONG_COMMAND_TIMEOUT } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { Certificate, describeWithTls } from './certificate.js';

describeWithTls('A Cluster whose slots name an IP address that its certificate lacks, as on Azure', () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT }));
  let certificate: Certificate;
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  let port: number;

  beforeAll(async () => {
    certificate = new Certificate('DNS:localhost');
    port = await freePort(10_000);
    const args = [...certificate.serverArgs(port), '--tls-cluster', 'yes', '--cluster-announce-ip', '127.0.0.1'];
    cluster = await startCluster({ masters: 1, replicasPerMaster: 0, args });
  });
  afterAll(async () => {
    await cluster.stop();
    certificate.remove();
  });

  const trusting = () => ({ redisOptions: { family: 4, tls: { ca: readFileSync(certificate.file) } } });

  test.each([
    ['a URL', () => ({ cluster: [`rediss://localhost:${port}`], options: trusting() })],
    ['your own client', () => new Cluster([{ host: 'localhost', port }], { ...trusting(), lazyConnect: true })],
  ])('grants locks when it is given by name in %s', async (_, connection) => {
    const client = fixture.client({ connection: connection() });
    expect(await client.run('order', () => 'served', { wait: '30s' })).toBe('served');
    expect(fixture.warnings).toEqual([]);
  });

  test.each(['a Cluster', 'one server'])(
    'ignores the errors of a socket to %s that it closes in mid-handshake',
    async (kind) => {
      const silent = createServer().listen(0, '127.0.0.1');
      await once(silent, 'listening');
      const url = `rediss://127.0.0.1:${(silent.address() as AddressInfo).port}`;
      const connect = jest.spyOn(createRequire(import.meta.url)('node:tls'), 'connect');
      const client = fixture.client({ connection: kind === 'a Cluster' ? { cluster: [url] } : url });
      const [accepted] = await once(silent, 'connection');
      const socket = connect.mock.results[0]?.value as TLSSocket;
      connect.mockRestore();
      await client.close();
      await waitFor(() => socket.writableEnded || socket.destroyed);
      accepted.destroy();
      silent.close();
      expect([1, 2].map(() => socket.emit('error', new Error('decode error')))).toEqual([true, true]);
    },
  );

  test('passes the doctor', async () => {
    const { all } = await runDoctor([
      '--cluster',
      `localhost:${port}`,
      '--tls-ca',
      certificate.file,
      '--timeout',
      '15s',
    ]);
    expect(all.filter((line) => line.startsWith('FAIL'))).toEqual([]);
    expect(all).toContain('PASS slots: All are served');
  });

  test.each([
    ['by its address', '127.0.0.1', trusting, /does not match certificate.*"tls.servername"/],
    ['without trusting its issuer', 'localhost', () => ({}), /self.signed certificate/],
  ])('is refused when it is given %s', async (_, host, options, reason) => {
    const client = fixture.client({ connection: { cluster: [`rediss://${host}:${port}`], options: options() } });
    expect(await waitFor(() => fixture.warnings[0])).toMatch(reason);
    expect(await rejection(client.acquire('order', { wait: 100 }))).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
  });
});

test("A Cluster presents a renewed client certificate, and keeps it while the next one can't be read", () => {
  const get = jest.fn(() => 'old');
  const tls = clusterTls(Object.defineProperty({}, 'cert', { enumerable: true, get }), []);
  get.mockReturnValue('new');
  expect({ ...tls }.cert).toBe('new');
  get.mockReturnValue(undefined as never);
  expect({ ...tls }.cert).toBe('new');
  get.mockImplementation(() => {
    throw new Error('ENOENT');
  });
  expect({ ...tls }.cert).toBe('new');
});

describe('The certificate of a server in a Cluster that was given as shop.example', () => {
  test.each([
    ['10.0.0.1', 'DNS:shop.example', true],
    ['10.0.0.1', 'IP Address:10.0.0.1', true],
    ['10.0.0.1', 'DNS:other.example', false],
    ['10.0.0.1', 'IP Address:10.0.0.2', false],
    ['node.example', 'DNS:node.example', true],
    ['node.example', 'DNS:shop.example', false],
  ])('at %s, issued for %s, is accepted: %s', (host, subjectaltname, isAccepted) => {
    const check = clusterTls({}, ['shop.example', '10.0.0.2'])?.checkServerIdentity;
    expect(check?.(host, { subject: {}, subjectaltname } as PeerCertificate) === undefined).toBe(isAccepted);
  });

  test("is checked against the issuers of ioredis's profile", () => {
    const issuers = (tls: unknown): unknown =>
      (new Redis({ tls: tls as never, lazyConnect: true }).options.tls as ConnectionOptions).ca;
    expect(issuers('RedisCloudFixed')).toContain('BEGIN CERTIFICATE');
    expect(issuers(clusterTls('RedisCloudFixed', ['shop.example']))).toBe(issuers('RedisCloudFixed'));
  });

  test.each<ConnectionOptions>([{ servername: 'own.example' }, { checkServerIdentity: () => undefined }])(
    'is checked according to your options: %j',
    (tls) => expect(clusterTls(tls, ['shop.example'])).toBe(tls),
  );
});
