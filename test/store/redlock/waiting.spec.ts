import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { LockTimeoutError, type LockClient } from 'nestjs-redis-lock/core';
import { timed } from '../../support/assertions/outcomes.js';
import { inboxOf } from '../../support/inspecting/queue.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';
import { RedlockServers } from './servers.js';

/** Unless it's woken, a waiter would retry only after this long. */
const SLOW = { backoff: { initial: 20_000, max: 20_000 } };

describeWithRedisServer('A Redlock waiter', () => {
  const servers = RedlockServers.use();

  /** A client whose inboxes are open on all servers. */
  async function listening(): Promise<LockClient> {
    const client = await servers.connectedClient(SLOW);
    const blocker = await servers.connectedClient();
    const lock = await blocker.acquire('opens');
    await waitFor(() => lock.nodes === 5);
    const waiter = client.acquire('opens', { wait: '20s' });
    await queued('opens', 1);
    await subscribed('opens');
    await lock.release();
    await (await waiter).release();
    return client;
  }

  /** Waits for the inbox of a key's first waiter on each server. The holder opens its own too, after a second. */
  async function subscribed(key: string): Promise<void> {
    for (const redis of servers.redis) {
      const [member = ''] = await redis.zrange(`${servers.redisKey(key)}:queue`, 0, 0);
      await waitFor(async () => Number((await redis.pubsub('NUMSUB', inboxOf(servers, member)))[1]) === 1);
    }
  }

  async function queued(key: string, count: number): Promise<void> {
    await waitFor(async () => {
      const sizes = await Promise.all(
        servers.redis.map(async (redis) => redis.zcard(`${servers.redisKey(key)}:queue`)),
      );
      return sizes.every((size) => size === count);
    });
  }

  test('is woken by the release', async () => {
    const [a, b] = [await listening(), await listening()];
    for (let round = 0; round < 5; round++) {
      const lock = await a.acquire('k');
      await waitFor(() => lock.nodes === 5);
      const next = b.acquire('k', { wait: '15s' });
      await queued('k', 1);
      await lock.release();
      const got = await next;
      expect(got.fencingToken).toBeGreaterThan(lock.fencingToken);
      await got.release();
    }
    await servers.expectNothingLeft();
  });

  test('takes turns with the waiters of other clients', async () => {
    const clients = [await listening(), await listening(), await listening()];
    let inside = 0;
    let done = 0;
    const holder = await clients[0]?.acquire('k');
    await waitFor(() => holder?.nodes === 5);
    const work = clients.slice(1).map(async (client) => {
      await client.run(
        'k',
        async () => {
          expect(++inside).toBe(1);
          await pause(5);
          inside--;
          done++;
        },
        { wait: '15s' },
      );
    });
    await queued('k', 2);
    await holder?.release();
    await Promise.all(work);
    expect(done).toBe(2);
    await servers.expectNothingLeft();
  });

  test('leaves nothing behind when it times out', async () => {
    const [a, b] = [await servers.connectedClient(), await listening()];
    const lock = await a.acquire('k');
    await expect(b.acquire('k', { wait: '2s' })).rejects.toBeInstanceOf(LockTimeoutError);
    await queued('k', 0);
    await lock.release();
    await servers.expectNothingLeft();
  });
});

describe('A Redlock waiter (timing)', () => {
  const fixture = VirtualFixture.use('redlock');

  test('acquires the lock a few round trips after the release', async () => {
    const [a, b] = [fixture.client(SLOW), fixture.client(SLOW)];
    for (let round = 0; round < 5; round++) {
      const lock = await a.acquire('k');
      const next = b.acquire('k', { wait: '15s' });
      await fixture.sleep(100);
      const { result: got, ms } = await timed(async () => (await lock.release(), next));
      expect(ms).toBeLessThan(6);
      await got.release();
    }
    await fixture.expectNothingLeft();
  });
});

describe('A Redlock waiter that is still subscribing', () => {
  const fixture = VirtualFixture.use('redlock');

  test('finds a release that it has missed as soon as it has subscribed', async () => {
    const waiter = fixture.client(SLOW);
    const lock = await fixture.client().acquire('k');
    await fixture.sleep(100);
    fixture.latency = 10;
    const waiting = waiter.acquire('k');
    await fixture.sleep(5);
    await lock.release();
    expect((await timed(async () => waiting)).ms).toBeLessThan(100);
  });
});

describe('A Redlock waiter that is woken, but overtaken', () => {
  const fixture = VirtualFixture.use('redlock');

  test('is woken again by a release that follows at once', async () => {
    const rival = fixture.client();
    const lock = await rival.acquire('k');
    const entered = fixture.client(SLOW).run('k', () => fixture.now);
    await fixture.sleep(100);
    const releasedAt = fixture.now;
    await lock.release();
    await rival.run('k', async () => fixture.sleep(7));
    expect((await entered) - releasedAt).toBeLessThan(20);
  });
});
