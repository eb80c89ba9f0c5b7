import { expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { LockUnavailableError, type LockClient } from 'nestjs-redis-lock/core';
import { Network } from '../../../../testkit/network/network.ts';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { describeWithRedisServer, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

describeWithRedisServer('A partitioned master that still accepts writes', () => {
  const fixture = ClientFixture.of(() => ({}));

  async function start(...args: string[]): Promise<{ server: RedisServer; redis: Redis }> {
    const server = await fixture.ownRedis(...args);
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    return { server, redis };
  }

  test('grants a lock that the new master grants too; tokens, replicas and min-replicas-to-write guard against that', async () => {
    const master = await start('--repl-diskless-sync-delay', '0');
    const link = await Network.to(master.server.port);
    fixture.closeLater(() => link.close());
    const replica = await start('--replicaof', '127.0.0.1', String(link.port));
    await waitFor(async () => (await replica.redis.info('replication')).includes('master_link_status:up'));

    link.close();
    await replica.redis.call('REPLICAOF', 'NO', 'ONE');
    const [before, after] = [master, replica].map(({ server }) => fixture.client({ connection: server.url })) as [
      LockClient,
      LockClient,
    ];

    // Both have it: that is what a partition does to locks in one Redis, and what the documentation says.
    const old = await before.acquire('order');
    const current = await after.acquire('order');
    expect([old.held, current.held]).toEqual([true, true]);
    // The resource can tell them apart.
    expect(current.fencingToken).toBeGreaterThan(old.fencingToken);
    await old.release();

    // A lock that replicas must acknowledge is not to be had there,
    const replicas = { ack: 1, timeout: 50 };
    await expect(before.acquire('order', { replicas })).rejects.toMatchObject({
      code: 'LOCK_UNAVAILABLE',
      acknowledged: 0,
    });
    // and none at all where the server wants replicas for its writes.
    await master.redis.config('SET', 'min-replicas-to-write', '1');
    const refused: unknown = await before.acquire('order', { wait: 0 }).catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(LockUnavailableError);
    expect(String(refused)).toContain('too few replicas are connected');
    expect(await current.release()).toBe('released');
  });
});
