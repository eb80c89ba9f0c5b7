import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock/core';
import { Network } from '../../../testkit/network/network.ts';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { RedlockServers } from './servers.js';

describeWithRedisServer('Redlock with failing servers', () => {
  const servers = RedlockServers.use();

  test('acquires and releases without waiting for one hung server of five, which is free when it resumes', async () => {
    const client = await servers.connectedClient({ nodeTimeout: '5s' });
    servers.servers[4]?.pause();
    for (let round = 0; round < 10; round++) {
      const { result: lock, ms } = await timed(async () => client.acquire(`k${round}`, { wait: 0 }));
      expect(ms).toBeLessThan(4_000);
      expect(lock.nodes).toBeLessThan(5);
      expect(await lock.release()).toBe('released');
    }
    servers.servers[4]?.resume();
    await servers.expectNothingLeft();
  });

  test('acquires with two of five servers dead, and logs which ones failed and recovered', async () => {
    const client = await servers.connectedClient();
    await Promise.all(servers.servers.slice(3).map(async (server) => server.kill()));
    try {
      const lock = await client.acquire('k');
      expect(lock.nodes).toBe(3);
      expect(await lock.release()).toBe('released');
      await waitFor(() => servers.warnings.length === 2);
    } finally {
      await Promise.all(servers.servers.slice(3).map(async (server) => server.start()));
    }
    await waitFor(() => servers.warnings.length === 4);
    const away = expect.stringMatching(/^\[REDIS_UNREACHABLE\] Node [45] of 5: Redis is unreachable: /);
    const back = ['[REDIS_RECOVERED] Node 4 of 5: Redis is back.', '[REDIS_RECOVERED] Node 5 of 5: Redis is back.'];
    expect(servers.warnings.toSorted()).toEqual([...back, away, away]);
  });

  test('rejects with the number of replies if three of five servers hang, and undoes the attempt', async () => {
    const store = await servers.store();
    for (const server of servers.servers.slice(2)) server.pause();
    const error = await rejection(store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 60_000 }));
    expect(error).toBeInstanceOf(LockUnavailableError);
    expect(String(error)).toContain('only 2 of 5 nodes responded, 3 are needed');
    for (const server of servers.servers) server.resume();
    await servers.expectNothingLeft();
  });

  test('resends a single attempt if three of five servers hang, then gives up and leaves nothing', async () => {
    const client = await servers.connectedClient({ commandTimeout: '3s' });
    for (const server of servers.servers.slice(2)) server.pause();
    const error = await rejection(client.acquire('k', { wait: 0 }));
    expect(error).toBeInstanceOf(LockUnavailableError);
    // The last command may be sent before or after the silent connections are dropped.
    expect(String(error)).toMatch(/only 2 of 5 nodes (responded|are reachable), 3 are needed/);
    for (const server of servers.servers) server.resume();
    await servers.expectNothingLeft();
  });

  test.each(['before it is sent', 'on its way'])('resends a release that a server misses %s', async (when) => {
    const proxy = await Network.to(servers.servers[0]!.port);
    servers.closeLater(async () => proxy.close());
    const client = await servers.connectedClient({ nodes: [proxy.url, ...servers.urls.slice(1)] });
    const lock = await client.acquire('k', { ttl: '1m' });
    await waitFor(() => lock.nodes === 5);
    const disconnect = async (): Promise<unknown> => {
      proxy.refuse();
      proxy.cut();
      return waitFor(() => servers.warnings.length > 0);
    };
    proxy.hold('commands');
    if (when === 'before it is sent') await disconnect();
    expect(await lock.release()).toBe('released');
    if (when === 'on its way') await disconnect();
    proxy.release('commands');
    expect(await servers.redis[0]!.exists(servers.redisKey('k'))).toBe(1);
    await proxy.accept();
    await servers.expectNothingLeft();
  });

  test('resends an undo that meets a socket that has ended, but is not closed yet', async () => {
    const store = await servers.store({ nodeTimeoutMs: 60_000 });
    const { stream } = store['deps'].servers.all[4]!['redis'];
    for (const server of servers.servers.slice(0, 3)) server.pause();
    const attempt = store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 60_000 });
    await waitFor(async () => (await servers.redis[4]!.exists(servers.redisKey('k'))) === 1);
    // A paused server doesn't close its side.
    servers.servers[4]?.pause();
    stream.end();
    // The attempt fails when its silent connections are dropped.
    expect(await rejection(attempt)).toBeInstanceOf(LockUnavailableError);
    for (const server of servers.servers) server.resume();
    await waitFor(async () => (await servers.redis[4]!.exists(servers.redisKey('k'))) === 0);
  });

  test('never returns a lock whose lease expired while slow servers replied, and frees it everywhere', async () => {
    const proxies = await Promise.all(servers.servers.map(async ({ port }) => Network.to(port)));
    try {
      const store = await servers.store({ nodes: proxies.map(({ url }) => url), nodeTimeoutMs: 1_000 });
      for (const proxy of proxies) proxy.delay('answers', () => 60);
      const attempt = store.acquire({ key: 'k', member: 'm#1', leaseMs: 50, withinMs: 1_000 });
      const error = await rejection(attempt);
      expect(error).toBeInstanceOf(LockUnavailableError);
      expect(error).toMatchObject({ retryable: true });
      const long = { key: 'k', member: 'm#2', leaseMs: 60_000, withinMs: 1_000 };
      const reply = await store.acquire(long);
      expect(reply).toMatchObject({ status: 'acquired' });
      await store.release({ key: 'k', member: 'm#2', minHoldMs: 0 });
      await servers.expectNothingLeft();
    } finally {
      await Promise.all(proxies.map(async (proxy) => proxy.close()));
    }
  });

  test('undoes the acquire on servers that receive it after "nodeTimeout"', async () => {
    const proxies = await Promise.all(servers.servers.map(async ({ port }) => Network.to(port)));
    try {
      const store = await servers.store({ nodes: proxies.map(({ url }) => url) });
      for (const proxy of proxies.slice(0, 3)) proxy.hold('commands');
      const attempt = store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 60_000 });
      expect(await rejection(attempt)).toBeInstanceOf(LockUnavailableError);
      await servers.expectNothingLeft();
      for (const proxy of proxies.slice(0, 3)) proxy.release('commands');
      await pause(50);
      await expect(servers.expectNothingLeft()).resolves.toBeUndefined();
    } finally {
      await Promise.all(proxies.map(async (proxy) => proxy.close()));
    }
  });

  test('frees a server that lacked the script, and so granted the lock after the release', async () => {
    const store = await servers.store();
    await servers.redis[4]?.script('FLUSH');
    const acquired = store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 1_000 });
    const released = acquired.then(async () => store.release({ key: 'k', member: 'm#1', minHoldMs: 0 }));
    expect(await released).toEqual({ status: 'released' });
    await servers.expectNothingLeft();
  });

  test('gives a server that grants late the same hold as the others', async () => {
    const client = await servers.connectedClient({ nodeTimeout: 20 });
    servers.servers[0]?.pause();
    const lock = await client.acquire('k');
    await waitFor(() => lock.nodes === 4);
    await pause(100);
    servers.servers[0]?.resume();
    await waitFor(() => lock.nodes === 5);
    const [first, ...others] = await servers.holds('k');
    expect(first).toHaveLength(1);
    for (const hold of others) expect(hold).toEqual(first);
    await lock.release();
    await servers.expectNothingLeft();
  });

  test('resends a command once if the servers refuse it as late by their clocks', async () => {
    const store = await servers.store();
    for (const { clock } of store['deps'].servers.all) clock.sync(0, performance.now());
    const reply = await store.acquire({ key: 'k', member: 'm#1', leaseMs: 5_000, withinMs: 1_000 });
    expect(reply).toMatchObject({ status: 'acquired' });
    await store.release({ key: 'k', member: 'm#1', minHoldMs: 0 });
    await servers.expectNothingLeft();
  });
});
