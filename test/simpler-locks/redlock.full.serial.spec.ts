import { expect, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock';
import { Network } from '../../testkit/network/network.ts';
import { RedlockServers } from '../store/redlock/servers.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';

const TTL = 10_000;
/** What is taken off a lease for clocks that run at different speeds: 1 % and 2 ms. */
const DRIFT = TTL / 100 + 2;

describeWithRedisServer("Where a lock on one server fails, Redlock doesn't:", () => {
  const servers = RedlockServers.use();

  /** On how many nodes anybody holds the lock, the first ones left out. */
  async function heldBehind(count: number): Promise<number> {
    const answers = servers.redis.slice(count).map(async (redis) => redis.exists(servers.redisKey('order')));
    return (await Promise.all(answers)).reduce((sum, held) => sum + held, 0);
  }

  async function away(count: number, during: () => Promise<void>): Promise<void> {
    const gone = servers.servers.slice(0, count);
    await Promise.all(gone.map(async (server) => server.kill()));
    try {
      await during();
      await waitFor(async () => (await heldBehind(count)) === 0);
    } finally {
      await Promise.all(gone.map(async (server) => server.start()));
    }
    await servers.expectNothingLeft();
  }

  test.each([0, 1, 2])('quorum: acquires the lock with %d of 5 servers down', async (count) => {
    const client = await servers.connectedClient();
    await away(count, async () => {
      const lock = await client.acquire('order', { wait: 0 });
      await waitFor(() => lock.nodes === 5 - count);
      expect(await heldBehind(count)).toBe(5 - count);
      expect(await lock.release()).toBe('released');
    });
  });

  test.each([3, 4])('quorum: fails with %d of 5 servers down, and leaves nothing behind', async (count) => {
    const client = await servers.connectedClient({ commandTimeout: 300 });
    await away(count, async () => {
      expect(await rejection(client.acquire('order', { wait: 0 }))).toBeInstanceOf(LockUnavailableError);
    });
  });

  test('quorum: three of five servers are enough to acquire a lock, and two are not', async () => {
    const [one, other] = [await servers.connectedClient(), await servers.connectedClient()];
    const first = await one.acquire('order', { ttl: TTL });
    await waitFor(() => first.nodes === 5);
    // Two nodes forget it: another one gets those two, and no more.
    for (const redis of servers.redis.slice(0, 2)) await redis.del(servers.redisKey('order'));
    expect(await other.tryAcquire('order')).toBeNull();
    expect(first.held).toBe(true);
    await servers.redis[2]?.del(servers.redisKey('order'));
    const lock = await other.acquire('order', { wait: 0 });
    expect(lock.nodes).toBeGreaterThanOrEqual(3);
    await lock.release();
    await first.release();
    await servers.expectNothingLeft();
  });

  test.each([0, 300, 900])('validity = ttl − elapsed − drift, when the majority takes %d ms to reply', async (ms) => {
    const proxies = await Promise.all(servers.servers.map(async ({ port }) => Network.to(port)));
    try {
      const client = await servers.connectedClient({
        nodes: proxies.map(({ url }) => url),
        nodeTimeout: '5s',
        commandTimeout: '10s',
      });
      // Two servers reply at once; the third one makes the majority.
      for (const proxy of proxies.slice(2)) proxy.delay('answers', () => ms);
      const before = performance.now();
      const lock = await client.acquire('order', { ttl: TTL, renew: false, wait: 0 });
      const elapsed = performance.now() - before;
      const { remaining } = lock;
      const looked = performance.now() - before;
      expect(elapsed).toBeGreaterThanOrEqual(ms - 1);
      // The lease counts from before the first command, so it includes the wait for the replies.
      expect(remaining).toBeLessThanOrEqual(TTL - ms - DRIFT + 1);
      expect(remaining).toBeGreaterThanOrEqual(TTL - looked - DRIFT - 1);
      for (const proxy of proxies) proxy.delay('answers', () => 0);
      await lock.release();
      // The release resolves with a majority, so the other servers still need their proxies.
      await servers.expectNothingLeft();
    } finally {
      for (const proxy of proxies) proxy.close();
    }
  });

  test("releases on all servers, including those that weren't needed, replied late or refused", async () => {
    const client = await servers.connectedClient();
    const lock = await client.acquire('order', { ttl: TTL });
    await waitFor(() => lock.nodes === 5);
    servers.servers[4]?.pause();
    expect(await lock.release()).toBe('released');
    servers.servers[4]?.resume();
    await servers.expectNothingLeft();

    const taken = 'somebody-else#1/9000000000000000';
    for (const redis of servers.redis.slice(0, 3)) {
      const name = servers.redisKey('order');
      await redis.multi().hset(name, taken, '9000000000000').pexpire(name, TTL).exec();
    }
    expect(await client.tryAcquire('order')).toBeNull();
    // What two nodes had granted is undone; what others hold is theirs.
    await waitFor(async () => (await servers.holds('order')).slice(3).every((holds) => holds.length === 0));
    expect((await servers.holds('order')).slice(0, 3)).toEqual([[taken], [taken], [taken]]);
    for (const redis of servers.redis) await redis.del(servers.redisKey('order'));
  });
});
