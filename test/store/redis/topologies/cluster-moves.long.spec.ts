import { expect, test } from '@jest/globals';
import { Cluster, Redis } from 'ioredis';
import type { LockHandle } from 'nestjs-redis-lock';
import { ClusterConnection } from '../../../../libs/redis-lock/src/store/redis/cluster/cluster-connection.js';
import { physicalKey } from '../../../../libs/redis-lock/src/store/redis/physical-key.js';
import { RedisLockStore } from '../../../../libs/redis-lock/src/store/redis/redis.store.js';
import { renewScript } from '../../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { startRedis } from '../../../../testkit/servers/index.ts';
import { ask } from '../../../../testkit/topologies/ask.ts';
import { startCluster } from '../../../../testkit/topologies/index.ts';
import { rejection } from '../../../support/assertions/outcomes.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { ClusterFixture } from '../../../support/fixtures/cluster-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { Crowd } from './crowd.js';

describeWithRedisServer('A Cluster whose slots and masters change', () => {
  const fixture = ClusterFixture.use();

  async function forget(url: string, id: string): Promise<void> {
    const redis = new Redis(url);
    await redis.cluster('FORGET', id).catch(() => undefined);
    redis.disconnect();
  }

  /** Returns a store, the master of a slot, and another master to move it to. */
  async function beforeMove(slot: number) {
    const from = await fixture.cluster.masterOf(slot);
    const masters = await Promise.all([0, 8_000, 16_000].map(async (any) => fixture.cluster.masterOf(any)));
    const store = new RedisLockStore({
      connection: { cluster: fixture.cluster.seeds },
      prefix: fixture.prefix,
      commandTimeoutMs: 10_000,
      warnings: { warn: () => {} },
    });
    fixture.closeLater(async () => store.close());
    return { from, to: masters.find((node) => node !== from)!, store };
  }

  /** Waits until the lease of a lock has been set anew. */
  async function renewed(lock: LockHandle): Promise<void> {
    let last = lock.remaining;
    await waitFor(() => {
      const before = last;
      last = lock.remaining;
      return last > before;
    });
  }

  test('refuses no caller, allows no overlap and issues growing tokens while a slot moves under contention', async () => {
    const crowd = new Crowd([fixture.client(), fixture.client(), fixture.client()], ['order', 'stock'], 3);
    await crowd.more(20);
    const slot = fixture.slotOf('order');
    const from = await fixture.cluster.masterOf(slot);
    const to = (await Promise.all([0, 8_000, 16_000].map(async (other) => fixture.cluster.masterOf(other)))).find(
      (node) => node !== from,
    );
    if (!to) throw new Error('There is no other master');
    await fixture.cluster.moveSlot(slot, to);
    await crowd.more(20);
    await crowd.stop();
    expect(await fixture.cluster.masterOf(slot)).toBe(to);
    expect(crowd.errors).toEqual([]);
    expect([crowd.overlaps, crowd.outOfOrder]).toEqual([0, 0]);
    expect((await fixture.redisKeys()).filter((name) => !name.includes(':fence:'))).toEqual([]);
  });

  test('renews a held lock during a move, and passes it to the waiter', async () => {
    const slot = fixture.slotOf('report');
    const from = await fixture.cluster.masterOf(slot);
    const to = (await Promise.all([0, 8_000, 16_000].map(async (other) => fixture.cluster.masterOf(other)))).find(
      (node) => node !== from,
    );
    if (!to) throw new Error('There is no other master');
    const [one, other] = [fixture.client({ ttl: '2s' }), fixture.client()];
    const held = await one.acquire('report');
    await fixture.cluster.beginMove(slot, to);
    const waiting = other.acquire('report', { wait: '20s' });
    await renewed(held);
    await renewed(held);
    await fixture.cluster.finishMove(slot, to);
    await held.release();
    const next = await waiting;
    expect(next.fencingToken).toBeGreaterThan(held.fencingToken);
    await next.release();
  });

  test.each([
    ['the lock', '', undefined],
    ['its members', ':members', undefined],
    ['the lock, with replicas', '', { ack: 1, timeoutMs: 20_000 }],
  ])('renews a share while a move has taken only %s', async (name, part, replicas) => {
    const [slot, lock] = [fixture.slotOf(name), physicalKey(fixture.prefix, name)];
    const { from, to, store } = await beforeMove(slot);
    const lease = { key: name, member: 'web#1', leaseMs: 60_000, share: { permits: 1, limit: 3 } };
    const { token } = await store.acquire({ ...lease, withinMs: 10_000 });
    const renew = async (leaseMs: number) =>
      store.renew([{ ...lease, token, leaseMs, ...(replicas && { replicas }) }])[0];
    await fixture.cluster.beginMove(slot, to);
    await ask(from, 'MIGRATE', '127.0.0.1', to.port, lock + part, 0, 10_000);
    const during = await renew(120_000).finally(async () => fixture.cluster.finishMove(slot, to));
    expect(during).toEqual({ status: 'renewed', remainingMs: 120_000 });
    await renew(600_000);
    expect(await ask(to, 'PTTL', `${lock}:members`)).toBeGreaterThan(120_000);
  });

  test("doesn't count a replica's reply from before a share's renewal was resent during a move", async () => {
    const [slot, lock] = [fixture.slotOf('pool'), physicalKey(fixture.prefix, 'pool')];
    const { from, to, store } = await beforeMove(slot);
    const replica = await fixture.cluster.replicaOf(from);
    const lease = { key: 'pool', member: 'web#1', leaseMs: 60_000, share: { permits: 1, limit: 3 } };
    const { token } = await store.acquire({ ...lease, withinMs: 10_000 });
    const renew = async (timeoutMs: number) => store.renew([{ ...lease, token, replicas: { ack: 1, timeoutMs } }])[0];
    await renew(20_000);
    await fixture.cluster.beginMove(slot, to);
    await ask(from, 'MIGRATE', '127.0.0.1', to.port, `${lock}:members`, 0, 10_000);
    replica.pause();
    const [outcome] = await Promise.allSettled([renew(100)]);
    replica.resume();
    await fixture.cluster.finishMove(slot, to);
    expect(outcome).toMatchObject({ status: 'rejected', reason: { code: 'LOCK_UNAVAILABLE' } });
  });

  test('serves the waiter and refuses no caller if a release deletes the keys during a move', async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    const slot = fixture.slotOf('order');
    const from = await fixture.cluster.masterOf(slot);
    const others = await Promise.all([0, 8_000, 16_000].map(async (any) => fixture.cluster.masterOf(any)));
    const to = others.find((node) => node !== from);
    if (!to) throw new Error('There is no other master');
    // Not to be handed over without Redis.
    const held = await one.acquire('order', { renew: false });
    const waiting = [one, other].map(async (client) => client.acquire('order', { wait: '30s' }));
    await waitFor(async () => (await fixture.redisKeys()).some((name) => name.endsWith(':queue')));
    await fixture.cluster.beginMove(slot, to);
    expect(['released', 'unknown']).toContain(await held.release());
    await fixture.cluster.finishMove(slot, to);
    const tokens = await Promise.all(
      waiting.map(async (waiter) => {
        const next = await waiter;
        expect(['released', 'unknown']).toContain(await next.release());
        return next.fencingToken;
      }),
    );
    expect(Math.min(...tokens)).toBeGreaterThan(held.fencingToken);
    expect(new Set(tokens).size).toBe(2);
  });

  test('serves keys that move to a server with no other slots, even after the slot table is reloaded', async () => {
    const slot = fixture.slotOf('first');
    const source = await fixture.cluster.masterOf(slot);
    const target = await startRedis({ args: ['--cluster-enabled', 'yes'] });
    const [from, to] = [new Redis(source.url), new Redis(target.url)];
    const servers = new ClusterConnection({
      source: { cluster: fixture.cluster.seeds },
      commandTimeoutMs: 10_000,
      warnings: { warn: () => {} },
      scripts: [],
    });
    try {
      const [fromId, toId] = [String(await from.cluster('MYID')), String(await to.cluster('MYID'))];
      await to.cluster('MEET', '127.0.0.1', String(source.port));
      await waitFor(async () => String(await to.cluster('INFO')).includes('cluster_state:ok'));
      await waitFor(async () => String(await from.cluster('NODES')).includes(toId));
      await to.cluster('SETSLOT', slot, 'IMPORTING', fromId);
      await from.cluster('SETSLOT', slot, 'MIGRATING', toId);
      const topology = Reflect.get(Reflect.get(servers, 'discovery'), 'cluster') as Cluster;
      const lock = physicalKey(fixture.prefix, 'first');
      for (let round = 0; round < 3; round++) {
        // The replies are ASK redirections to a server that isn't in the slot table.
        const asked = Array.from({ length: 5 }, async () =>
          servers.run(renewScript, 'first', [lock], ['nobody#1/1', 1_000]),
        );
        const read = new Promise<void>((resolve) => topology.once('refresh', () => resolve()));
        topology.refreshSlotsCache(() => undefined);
        await read;
        expect(await Promise.all(asked)).toEqual(Array.from({ length: 5 }, () => ({ status: 'gone' })));
      }
      expect(Number(/cmdstat_asking:calls=(\d+)/.exec(await to.info('commandstats'))?.[1])).toBeGreaterThanOrEqual(15);
      expect(Number(/total_connections_received:(\d+)/.exec(await to.info('stats'))?.[1])).toBeLessThanOrEqual(4);
    } finally {
      await servers.close();
      await from.cluster('SETSLOT', slot, 'STABLE');
      const toId = String(await to.cluster('MYID'));
      await Promise.all(fixture.cluster.nodes.map(async (node) => forget(node.url, toId)));
      from.disconnect();
      to.disconnect();
      await target.stop();
    }
  });

  test('allows no overlap and issues growing tokens when a replica takes over under contention', async () => {
    const crowd = new Crowd([fixture.client(), fixture.client(), fixture.client()], ['order', 'stock'], 3);
    await crowd.more(20);
    const slot = fixture.slotOf('order');
    const replica = await fixture.cluster.replicaOf(await fixture.cluster.masterOf(slot));
    await fixture.cluster.failover(replica);
    await crowd.more(20);
    await crowd.stop();
    expect(await fixture.cluster.masterOf(slot)).toBe(replica);
    expect(crowd.errors.filter(({ code }) => code !== 'LOCK_UNAVAILABLE')).toEqual([]);
    expect([crowd.overlaps, crowd.outOfOrder]).toEqual([0, 0]);
  });

  test.each([0, '30s'] as const)(
    'with replicas and wait: %p, goes on to the new master if the old one is demoted during WAIT',
    async (wait) => {
      // Masters vote on a failover only now and then, so this needs a Cluster that hasn't had one.
      const cluster = await startCluster({ masters: 1 });
      fixture.closeLater(async () => cluster.stop());
      const master = await cluster.masterOf(0);
      const client = fixture.client({ connection: { cluster: cluster.seeds } });
      // There is only one replica, so the call can only end with too few.
      const refused = rejection(client.acquire('order', { wait, replicas: { ack: 2, timeout: '4s' } }));
      await waitFor(async () => String(await ask(master, 'INFO', 'clients')).includes('blocked_clients:1'));
      await cluster.failover(await cluster.replicaOf(master));
      expect(await refused).toMatchObject({ acknowledged: expect.any(Number) });
      expect(fixture.warnings.join()).not.toContain('COMMAND_REFUSED');
    },
  );

  test.each(['MOVED', 'ASK'])('with replicas, follows %s to confirm a lock', async (kind) => {
    const [slot, lock] = [fixture.slotOf('order'), physicalKey(fixture.prefix, 'order')];
    const { from, to, store } = await beforeMove(slot);
    const lease = { key: 'order', member: 'web#1', leaseMs: 60_000 };
    const { token } = await store.acquire({ ...lease, withinMs: 10_000 });
    await fixture.cluster.beginMove(slot, to);
    if (kind === 'MOVED') await fixture.cluster.finishMove(slot, to);
    else {
      fixture.closeLater(async () => fixture.cluster.finishMove(slot, to));
      await ask(from, 'MIGRATE', '127.0.0.1', to.port, lock, 0, 10_000);
    }
    const [reply] = store.renew([{ ...lease, token, replicas: { ack: 1, timeoutMs: 20_000 } }]);
    expect(await reply).toMatchObject({ status: 'renewed' });
  });

  test('keeps serving all processes with growing tokens when a master is killed under contention', async () => {
    const killed = await startCluster();
    try {
      const connection = { cluster: killed.seeds };
      const crowd = new Crowd(
        [fixture.client({ connection, ttl: '2s' }), fixture.client({ connection, ttl: '2s' })],
        ['order'],
        3,
      );
      await crowd.more(20);
      await (await killed.masterOf(fixture.slotOf('order'))).kill();
      await crowd.more(20, 60_000);
      await crowd.stop();
      expect(crowd.outOfOrder).toBe(0);
    } finally {
      await fixture.clear();
      await killed.stop();
    }
  }, 120_000);
});
