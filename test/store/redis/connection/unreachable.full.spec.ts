import { expect, test } from '@jest/globals';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { openRedis } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { redisStore } from '../../contract/redis-store.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { blameOf, HOUSEKEEPING, reasonsOf, said, type Reasons } from './reasons.js';

type Connection = NonNullable<LockClientOptions['connection']>;

/** Ways to name one server. */
const CONNECTIONS: Record<string, (port: number, tls?: object) => Connection> = {
  url: (port, tls) => `${tls ? 'rediss' : 'redis'}://127.0.0.1:${port}`,
  urlWithMore: (port, tls) => `${tls ? 'rediss' : 'redis'}://:secret@127.0.0.1:${port}/3`,
  options: (port, tls) => ({ port, connectionName: 'shop', password: 'secret', ...(tls && { tls }) }),
  ioredis5: (port, tls) => new Redis5(lazy(port, tls)),
  ioredis6: (port, tls) => new Redis6(lazy(port, tls)),
};

function lazy(port: number, tls?: object): { port: number; lazyConnect: boolean; password: string; tls?: object } {
  return { port, lazyConnect: true, password: 'secret', ...(tls && { tls }) };
}

const pending = async (): Promise<never> => new Promise(() => undefined);

describeWithRedisServer('When Redis is unreachable, the client', () => {
  const fixture = LockFixture.use();

  const reasonsOver = async (connection: Connection): Promise<Reasons> => reasonsOf(fixture, connection);

  /** The same over every way to name the server. */
  async function reasonsAnyway(port: number, tls?: object): Promise<object> {
    const all = Object.entries(CONNECTIONS).map(async ([way, to]) => [way, await reasonsOver(to(port, tls))] as const);
    return Object.fromEntries(await Promise.all(all));
  }

  test("suggests a TLS mismatch if it uses TLS and a plain server doesn't reply", async () => {
    expect(await reasonsAnyway(fixture.server.port, {})).toEqual(
      anyway(/unreachable.* accepts the connection but does not respond; .* a TLS mismatch is likely: try redis:/),
    );
  });

  test("suggests a TLS mismatch if it doesn't use TLS and a TLS server closes the connection", async () => {
    expect(await reasonsAnyway(await tlsServer())).toEqual(
      anyway(
        /unreachable.* closes the connection without responding; unless it is a proxy whose server is down, a TLS mismatch is likely: try rediss:/,
      ),
    );
  });

  test('reports the error that a server at maxclients sent before closing', async () => {
    const { server } = await full();
    expect(await reasonsAnyway(server.port)).toEqual(
      anyway(
        /^\[REDIS_UNREACHABLE\] Redis is unreachable, .*: ERR max number of clients reached \(.*; raise maxclients, .*\)$/,
        /Redis has reached its connection limit; raise maxclients, .* \(ERR max number of clients reached\)/,
      ),
    );
  });

  test('waits for a TLS handshake that takes longer than the command timeout', async () => {
    // A key that both know does without certificates.
    const psk = { ciphers: 'PSK-AES128-GCM-SHA256', maxVersion: 'TLSv1.2' } as const;
    const key = Buffer.from('secret');
    const server = createTlsServer({ ...psk, pskCallback: () => key }, (client) => {
      const upstream = connect(fixture.server.port, '127.0.0.1');
      client.pipe(upstream).pipe(client);
      for (const socket of [client, upstream]) socket.on('error', () => {});
    }).listen(0, '127.0.0.1');
    await opened(server);
    const proxy = await fixture.proxy(portOf(server));
    proxy.delay('answers', () => 160);
    const pskCallback = (): object => ({ psk: key, identity: 'locks' });
    const tls = { ...psk, pskCallback, checkServerIdentity: () => undefined } as object;
    const redis = openRedis({ port: proxy.port, tls }, 100);
    fixture.closeLater(() => redis.disconnect());
    redis.on('error', () => {});
    await waitFor(() => redis.status === 'ready');
    expect(await redis.ping()).toBe('PONG');
  });

  test('reports why no Sentinel is reachable', async () => {
    const connection = { sentinels: [{ host: '127.0.0.1', port: 1 }], name: 'locks' };
    expect(await reasonsOver(connection)).toEqual(said(/Redis is unreachable.*connect ECONNREFUSED 127\.0\.0\.1:1/));
  });

  test('is served, and logs the recovery, once another client leaves a server at maxclients', async () => {
    const { server, guest } = await full();
    const client = fixture.client({ connection: server.url });
    await waitFor(() => fixture.warnings.length > 0);
    guest.destroy();
    expect(await client.run('order', () => 'served', { wait: '30s' })).toBe('served');
    expect(fixture.warnings).toEqual([
      expect.stringMatching(/ERR max number of clients/),
      '[REDIS_RECOVERED] Redis is back.',
    ]);
  });

  test('reports the error that a server in protected mode sent before closing', async () => {
    const words = 'DENIED Redis is running in protected mode because protected mode is enabled.';
    const server = createServer((socket) =>
      socket
        .on('error', () => {})
        .resume()
        .end(`-${words}\r\n`),
    ).listen(0, '127.0.0.1');
    await opened(server);
    const connection = `redis://:secret@127.0.0.1:${portOf(server)}/3`;
    expect(await reasonsOver(connection)).toEqual(said(/: DENIED /, /Redis is in protected mode.* \(DENIED /));
  });

  test('reports that Redis refuses a wrong password', async () => {
    const { port } = await fixture.ownRedis('--requirepass', 'right');
    const says = /Redis rejected the password; check the credentials \(WRONGPASS/;
    expect(await reasonsOver(`redis://:wrong@127.0.0.1:${port}`)).toEqual(
      said(/: WRONGPASS .*; check the credentials\)$/, says),
    );
  });

  test.each<[string, (port: number) => Partial<LockClientOptions>]>([
    ['one server', (port) => ({ connection: { port, host: '127.0.0.1' } })],
    ['a Cluster', (port) => ({ connection: clusterAt(port) })],
    ['a Cluster with slow credentials', (port) => ({ connection: clusterAt(port), credentials: pending })],
    ['a server with slow credentials', (port) => ({ connection: { port, host: '127.0.0.1' }, credentials: pending })],
    ['a Sentinel', (port) => ({ connection: { sentinels: [{ host: '127.0.0.1', port }], name: 'locks' } })],
    ['Redlock', (port) => ({ connection: undefined, nodes: [1, 2, 3].map((db) => `redis://127.0.0.1:${port}/${db}`) })],
  ])('blames no server if a wait ends while the connection to %s is still being made', async (_, optionsAt) => {
    const proxy = await fixture.proxy();
    proxy.hold('answers');
    const client = fixture.client({ ...optionsAt(proxy.port), commandTimeout: '30s' });
    const error = await rejection(client.acquire('order', { wait: 1_000 }));
    expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    expect(String(error)).toContain('. Allow more time, or retry.');
    expect(String(error)).not.toMatch(/TLS|reachable|respond|Check Redis/);
    expect(fixture.warnings).toEqual([]);
  });

  test('reports only that it is still connecting if a store command times out before the first connection is ready', async () => {
    const proxy = await fixture.proxy();
    proxy.hold('answers');
    const store = redisStore(proxy.url);
    fixture.closeLater(async () => store.close());
    const acquiring = store.acquire({ key: 'order', member: 'a#1', leaseMs: 60_000, withinMs: 50 });
    expect(await rejection(acquiring)).toMatchObject({ what: 'the connection to Redis is still being made' });
  });

  test.each([1, 2, 5])('blames no server if the first call to a healthy Redis has wait: %d', async (wait) => {
    const client = fixture.client({ commandTimeout: '30s' });
    const outcome = await client.run('order', () => 'served', { wait }).catch(String);
    expect(outcome).toMatch(/^served$|\. Allow more time, or retry\.$/);
    expect(outcome).not.toMatch(/TLS|unreachable/);
  });

  test('names the address at which nothing accepts the connection', async () => {
    const server = await fixture.ownRedis('--tcp-backlog', '1');
    server.pause();
    const waiting = Array.from({ length: 8 }, () => connect(server.port, '127.0.0.1').on('error', () => {}));
    fixture.closeLater(() => waiting.forEach((socket) => socket.destroy()));
    await waitFor(() => waiting.some(({ connecting }) => !connecting));
    const client = fixture.client({ connection: server.url, commandTimeout: 300 });
    const error = await waitFor(async () => blameOf(client));
    expect(String(error)).toContain(`Redis is unreachable (no response from 127.0.0.1:${server.port})`);
  });

  test('reports the error of a Cluster server at maxclients', async () => {
    const { server } = await full('--cluster-enabled', 'yes');
    const begins = /^\[REDIS_UNREACHABLE\] The Cluster is unreachable, .*: ERR max number of clients/;
    const says = /no Cluster node is reachable \(ERR max number of clients/;
    expect(await reasonsOver(clusterAt(server.port))).toEqual(said(begins, says));
  });

  test("reports that a hanging Cluster server doesn't reply", async () => {
    const server = await fixture.ownRedis('--cluster-enabled', 'yes');
    server.pause();
    expect(await reasonsOver(clusterAt(server.port))).toEqual(said(/it accepts the connection but does not respond;/));
  });

  test("suggests a TLS mismatch if it doesn't use TLS and the Cluster requires it", async () => {
    expect(await reasonsOver(clusterAt(await tlsServer()))).toEqual(said(/a TLS mismatch is likely: try rediss:/));
  });

  test('names each of two servers at maxclients, out of three, with its error', async () => {
    const servers = [await full(), await full()].map(({ server }) => server);
    const nodes = [fixture.server, ...servers].map(({ url }) => url);
    const client = fixture.client({ connection: undefined, nodes, commandTimeout: 300 });
    await waitFor(() => fixture.warnings.length === 2);
    expect(fixture.warnings.sort()).toEqual([
      expect.stringMatching(
        /^\[REDIS_UNREACHABLE\] Node 2 of 3: Redis is unreachable: ERR max number of clients reached/,
      ),
      expect.stringMatching(
        /^\[REDIS_UNREACHABLE\] Node 3 of 3: Redis is unreachable: ERR max number of clients reached/,
      ),
    ]);
    const error = await rejection(client.acquire('order', { wait: 0 }));
    expect(String(error)).toMatch(
      /only 1 of 3 nodes are reachable, 2 are needed \(Redis has reached its connection limit/,
    );
  });

  test("reports a connection that broke while a reply was pending, rather than ioredis's follow-up error", async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    proxy.hold('answers', 'messages');
    const before = proxy.passed('commands');
    const asked = rejection(client.inspect('order'));
    await waitFor(() => proxy.passed('commands') > before);
    proxy.refuse();
    proxy.cut();
    const error = await asked;
    expect(String(error)).toMatch(/Redis is unreachable \(the connection was lost/);
    expect(String(error)).not.toMatch(HOUSEKEEPING);
  });

  /** A server that takes one client, and has one. */
  async function full(...args: string[]): Promise<{ server: RedisServer; guest: Socket }> {
    const server = await fixture.ownRedis('--maxclients', '1', ...args);
    const guest = connect(server.port, '127.0.0.1');
    fixture.closeLater(() => guest.destroy());
    guest.write('PING\r\n');
    await once(guest, 'data');
    return { server, guest };
  }

  /** The port of a server that wants TLS. Who does not speak it gets no further than the first bytes: it has no certificate. */
  async function tlsServer(): Promise<number> {
    const server = createTlsServer().listen(0, '127.0.0.1');
    await opened(server);
    return portOf(server);
  }

  async function opened(server: Server): Promise<void> {
    fixture.closeLater(() => server.close());
    await once(server, 'listening');
  }
});

function anyway(logged: RegExp, thrown = logged): object {
  return Object.fromEntries(Object.keys(CONNECTIONS).map((way) => [way, said(logged, thrown)]));
}

function clusterAt(port: number): Connection {
  return { cluster: [{ host: '127.0.0.1', port }] };
}

function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}
