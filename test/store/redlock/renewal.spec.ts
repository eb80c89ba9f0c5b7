import { expect, test } from '@jest/globals';
import { aborted } from '../../support/outcomes.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { RedlockServers } from './servers.js';

describeWithRedisServer('Redlock renewals', () => {
  const servers = RedlockServers.use();

  test('restore the lock on a server that was restarted', async () => {
    const client = await servers.connectedClient();
    const lock = await client.acquire('k', { ttl: 3_000 });
    await waitFor(() => lock.nodes === 5);
    await servers.servers[1]?.restart();
    await waitFor(async () => (await servers.redis[1]?.exists(servers.redisKey('k')).catch(() => 0)) === 1, {
      what: 'the server has the lock again',
    });
    await waitFor(() => lock.nodes === 5);
    expect(lock.held).toBe(true);
    const [first, second] = await servers.holds('k');
    expect(second).toEqual(first);
    expect(await lock.release()).toBe('released');
    await servers.expectNothingLeft();
  });

  test('report the lock as lost if a majority of the servers no longer has it', async () => {
    const client = await servers.connectedClient();
    const lock = await client.acquire('k', { ttl: '2s' });
    await waitFor(() => lock.nodes === 5);
    for (const redis of servers.redis.slice(0, 3)) await redis.flushall();
    const { reason } = await aborted(lock);
    expect(reason).toMatchObject({ reason: 'taken' });
    await servers.expectNothingLeft();
  });

  test('are retried until the lease expires if too few servers reply', async () => {
    const client = await servers.connectedClient();
    const lock = await client.acquire('k', { ttl: 900 });
    for (const server of servers.servers.slice(0, 3)) server.pause();
    const { reason } = await aborted(lock);
    expect(reason).toMatchObject({ reason: 'expired' });
    for (const server of servers.servers) server.resume();
    await servers.expectNothingLeft();
  });

  test('count servers that reply late without mutating the reply', async () => {
    const store = await servers.store();
    const hold = { key: 'k', member: 'm#1', leaseMs: 60_000 };
    const acquired = await store.acquire({ ...hold, withinMs: 1_000 });
    const [renewed] = await Promise.all(store.renew([{ ...hold, token: acquired.token }]));
    for (const reply of [acquired, renewed]) {
      const given = { ...reply } as { nodes?: () => number };
      await waitFor(() => given.nodes?.() === 5);
      expect(reply).toEqual(given);
    }
    await store.release({ ...hold, token: acquired.token, minHoldMs: 0 });
    await servers.expectNothingLeft();
  });

  test('repair nothing after a release', async () => {
    const store = await servers.store();
    const reply = await store.acquire({ key: 'k', member: 'm#1', leaseMs: 60_000, withinMs: 1_000 });
    for (const redis of servers.redis.slice(0, 2)) await redis.flushall();
    const renewed = store.renew([{ key: 'k', member: 'm#1', token: reply.token, leaseMs: 60_000 }]);
    const released = store.release({ key: 'k', member: 'm#1', token: reply.token, minHoldMs: 0 });
    await Promise.allSettled([...renewed, released]);
    await servers.expectNothingLeft();
    expect(await store.inspect('k')).toEqual({ status: 'free' });
  });
});
