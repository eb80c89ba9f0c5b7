import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock';
import { Network } from '../../../scripts/lib/network.mjs';
import { rejection, timed } from '../../support/outcomes.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { RedlockServers } from './servers.js';

describeWithRedisServer('Redlock with nodes that fail', () => {
  const servers = RedlockServers.use();

  test('case 44: one of five hangs: obtained and released without waiting for it, and it is free when it wakes', async () => {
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

  test('case 44: two of five are dead: obtained; the log says which went away and came back', async () => {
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

  test('three of five hang: unavailable, which says how many answered, and everything is undone', async () => {
    const store = await servers.store();
    for (const server of servers.servers.slice(2)) server.pause();
    const error = await rejection(store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 60_000 }));
    expect(error).toBeInstanceOf(LockUnavailableError);
    expect((error as Error).message).toContain('only 2 of 5 nodes responded, 3 are needed');
    for (const server of servers.servers) server.resume();
    await servers.expectNothingLeft();
  });

  test('three of five hang: a single attempt is resent, gives up, and leaves nothing', async () => {
    const client = await servers.connectedClient({ commandTimeout: '3s' });
    for (const server of servers.servers.slice(2)) server.pause();
    const error = await rejection(client.acquire('k', { wait: 0 }));
    expect(error).toBeInstanceOf(LockUnavailableError);
    // The last command may be sent before or after the silent connections are dropped.
    expect((error as Error).message).toMatch(/only 2 of 5 nodes (responded|are reachable), 3 are needed/);
    for (const server of servers.servers) server.resume();
    await servers.expectNothingLeft();
  });

  test.each(['before it is sent', 'on its way'])('a release that a node misses %s is resent', async (when) => {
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

  test('case 45: slow nodes: never obtained without validity, and freed everywhere', async () => {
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

  test('case 45: nodes whose commands arrive after the node timeout are freed by what goes behind them', async () => {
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

  test('case 45: a node that did not know the script grants it behind the release, and is freed when it says so', async () => {
    const store = await servers.store();
    await servers.redis[4]?.script('FLUSH');
    const acquired = store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 1_000 });
    const released = acquired.then(async () => store.release({ key: 'k', member: 'm#1', minHoldMs: 0 }));
    expect(await released).toEqual({ status: 'released' });
    await servers.expectNothingLeft();
  });

  test('a node that grants late has the lock as the others', async () => {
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

  test('a command that the servers get too late for their clocks is sent once more', async () => {
    const store = await servers.store();
    for (const { clock } of store['deps'].servers.all) clock.sync(0, performance.now());
    const reply = await store.acquire({ key: 'k', member: 'm#1', leaseMs: 5_000, withinMs: 1_000 });
    expect(reply).toMatchObject({ status: 'acquired' });
    await store.release({ key: 'k', member: 'm#1', minHoldMs: 0 });
    await servers.expectNothingLeft();
  });
});
