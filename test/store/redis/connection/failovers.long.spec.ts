import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { expect, jest, test } from '@jest/globals';
import type { Redis, RedisOptions } from 'ioredis';
import { openRedis } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import { Network } from '../../../../testkit/network/network.ts';
import { freePort } from '../../../../testkit/servers/index.ts';
import { askPatiently } from '../../../../testkit/topologies/ask.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { Certificate, describeWithTls } from '../topologies/certificate.js';

describeWithRedisServer('A connection through a Sentinel', () => {
  const fixture = LockFixture.use();

  /** One Sentinel behind a proxy. It can't demote the old master, so only the listener can make a client leave. */
  async function start() {
    const group = await startSentinelGroup({ replicas: 1, sentinels: 1, downAfterMs: 600_000 });
    fixture.closeLater(group.stop);
    const [sentinel, master, replica] = [group.sentinels[0]!, group.nodes[0]!, group.nodes[1]!];
    await askPatiently(master, 'ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
    const proxy = await Network.to(sentinel.port);
    fixture.closeLater(() => proxy.close());
    const connection = { ...group.connection, sentinels: [{ host: '127.0.0.1', port: proxy.port }] };
    const listening = async (channels = 3) =>
      waitFor(async () => String(await askPatiently(sentinel, 'CLIENT', 'LIST')).includes(` sub=${channels} `));
    return { group, sentinel, master, replica, proxy, connection, listening };
  }

  async function open(options: RedisOptions): Promise<Redis> {
    const redis = openRedis(options, 10_000).on('error', () => undefined);
    fixture.closeLater(() => redis.disconnect());
    await once(redis, 'ready');
    return redis;
  }

  const nextPort = async (redis: Redis) =>
    new Promise((resolve) => redis.once('ready', () => resolve(redis.stream.remotePort)));

  test('follows a failover after the Sentinel has restarted', async () => {
    const { group, sentinel, replica, connection, listening } = await start();
    const port = nextPort(await open(connection));
    await listening();
    await sentinel.restart();
    await listening();
    await group.failOver();
    expect(await port).toBe(replica.port);
  });

  test('follows a failover that was announced while the Sentinel was unreachable', async () => {
    const { group, sentinel, replica, proxy, connection, listening } = await start();
    const port = nextPort(await open(connection));
    await listening();
    await waitFor(() => proxy.passed('messages') > 0);
    proxy.close();
    await group.failOver();
    await waitFor(async () => String(await askPatiently(sentinel, 'INFO')).includes(`:${replica.port},`));
    await proxy.accept();
    expect(await port).toBe(replica.port);
  });

  test('follows a promotion without waiting for the end of the failover', async () => {
    const { group, replica, proxy, connection, listening } = await start();
    const port = nextPort(await open(connection));
    await listening();
    proxy.rewrite('+switch-master', () => '+another-event');
    await group.failOver();
    expect(await port).toBe(replica.port);
  });

  test('leaves the old master before a promotion is announced, and returns if that is stuck', async () => {
    const { group, sentinel, master, replica, connection, listening } = await start();
    await askPatiently(replica, 'ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
    const port = nextPort(await open(connection));
    await listening();
    await askPatiently(sentinel, 'SENTINEL', 'FAILOVER', String(group.connection.name));
    expect(await port).toBe(master.port);
  });

  /** The port of a server whose backlog is full, so that an attempt to connect gets no reply. */
  async function silentPort(): Promise<number> {
    const server = await fixture.ownRedis('--tcp-backlog', '1');
    server.pause();
    const waiting = Array.from({ length: 8 }, () => connect(server.port, '127.0.0.1').on('error', () => {}));
    fixture.closeLater(() => waiting.forEach((socket) => socket.destroy()));
    await waitFor(() => waiting.some(({ connecting }) => !connecting));
    return server.port;
  }

  test.each(['first', 'second'])('follows a failover during its %s attempt to connect', async (attempt) => {
    const { group, master, replica, connection, listening } = await start();
    const silent = await silentPort();
    const path = { host: '127.0.0.1', port: attempt === 'first' ? silent : master.port };
    const redis = openRedis(
      { ...connection, natMap: { [`127.0.0.1:${master.port}`]: path }, connectTimeout: 0 },
      600_000,
    );
    fixture.closeLater(() => redis.disconnect());
    if (attempt === 'second') {
      await once(redis, 'ready');
      path.port = silent;
      redis.disconnect(true);
    }
    const port = nextPort(redis);
    await listening();
    await waitFor(() => redis.stream.connecting);
    await group.failOver();
    expect(await port).toBe(replica.port);
  });

  test("asks again if a failover overtakes the Sentinel's reply", async () => {
    const { group, sentinel, replica, proxy, connection, listening } = await start();
    const redis = await open(connection);
    const port = nextPort(redis);
    await listening();
    proxy.hold('answers');
    redis.disconnect(true);
    await waitFor(() => proxy.count('answers') > 0);
    await group.failOver();
    await waitFor(async () => String(await askPatiently(sentinel, 'INFO')).includes(`:${replica.port},`));
    proxy.release('answers');
    expect(await port).toBe(replica.port);
  });

  test("reconnects by the user's strategy, and follows a failover if only +switch-master is allowed", async () => {
    const { group, sentinel, replica, connection, listening } = await start();
    await askPatiently(sentinel, 'ACL', 'SETUSER', 'default', 'resetchannels', '&+switch-master');
    const sentinelReconnectStrategy = jest.fn(() => 10);
    const port = nextPort(await open({ ...connection, sentinelReconnectStrategy }));
    await listening(1);
    await askPatiently(sentinel, 'CLIENT', 'KILL', 'TYPE', 'pubsub');
    await listening(1);
    await group.failOver();
    expect([await port, sentinelReconnectStrategy.mock.calls]).toEqual([replica.port, [[1]]]);
  });

  test("gives up after one round in a copy that doesn't retry, such as a probe", async () => {
    const { proxy, connection } = await start();
    const copy = (await open(connection)).duplicate({ sentinelRetryStrategy: () => null }).on('error', () => {});
    fixture.closeLater(() => copy.disconnect());
    proxy.refuse();
    await expect(copy.connect()).rejects.toThrow(/retry is disabled.*ECONNREFUSED/);
  });

  describeWithTls('with tls', () => {
    test.each([true, false])('encrypts if enableTLSForSentinelMode is true: %s', async (isOn) => {
      const { master, connection } = await start();
      const [certificate, tlsPort] = [new Certificate(), await freePort()];
      fixture.closeLater(() => certificate.remove());
      const { port } = await fixture.ownRedis(...certificate.serverArgs(tlsPort));
      const natMap = { [`127.0.0.1:${master.port}`]: { host: '127.0.0.1', port: isOn ? tlsPort : port } };
      const tls = { ca: readFileSync(certificate.file) };
      const { stream } = await open({ ...connection, natMap, tls, enableTLSForSentinelMode: isOn });
      expect('encrypted' in stream).toBe(isOn);
    });

    test('keeps its listener while the handshake with the master fails', async () => {
      const { master, proxy, connection, listening } = await start();
      let subscriptions = 0;
      proxy.translator = () => (chunk) => ((subscriptions += Number(chunk.includes('+switch-master'))), chunk);
      const natMap = { [`127.0.0.1:${master.port}`]: { host: '127.0.0.1', port: (await fixture.proxy(1)).port } };
      const onClose = jest.fn();
      const redis = openRedis({ ...connection, natMap, tls: {}, enableTLSForSentinelMode: true }, 10_000);
      fixture.closeLater(() => redis.disconnect());
      redis.on('close', onClose);
      await Promise.all([listening(), waitFor(() => onClose.mock.calls.length >= 4)]);
      expect(subscriptions).toBe(1);
    });
  });

  test.each(['hangs', 'refuses'])('leaves no unhandled rejection if the Sentinel %s after a reconnect', async (how) => {
    const { sentinel, proxy, connection, listening } = await start();
    const node = fixture.process(new URL('./closer.mjs', import.meta.url), { connection });
    await listening();
    if (how === 'hangs') sentinel.pause();
    else await askPatiently(sentinel, 'ACL', 'SETUSER', 'default', '-subscribe');
    fixture.closeLater(() => sentinel.resume());
    proxy.cut();
    await waitFor(() => proxy.count('messages') > 0);
    node.writeLine('close');
    expect([await node.exit(), node.errors]).toEqual([{ code: 0, signal: null }, '']);
  });
});
