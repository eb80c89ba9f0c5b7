import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Redis } from 'ioredis';
import { LockLostError, type LockClientOptions, type LockEvents } from 'nestjs-redis-lock/core';
import { once } from 'node:events';
import { storeContract } from 'nestjs-redis-lock/testing';
import { RedisLockStore } from '../../../../libs/redis-lock/src/store/redis/redis.store.js';
import { Network } from '../../../../testkit/network/network.ts';
import { ask, askPatiently } from '../../../../testkit/topologies/ask.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { deferred, waitFor } from '../../../support/time/wait-for.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { describeWithRedisServer, newRedis, uniquePrefix } from '../../../support/servers/redis.js';
import { eachCommand, opened, testStoreContract } from '../../contract/run-contract.js';
import { Crowd } from './crowd.js';
import { withDetails } from '../../../support/assertions/with-details.js';

describeWithRedisServer('A master with replicas and Sentinels', () => {
  let group: Awaited<ReturnType<typeof startSentinelGroup>>;
  const fixture = ClientFixture.of(() => ({ connection: group.connection }));

  beforeAll(async () => {
    group = await startSentinelGroup();
  });
  afterAll(async () => group.stop());

  const listenersOf = async (sentinel: (typeof group.sentinels)[number], channels: number): Promise<number> =>
    String(await askPatiently(sentinel, 'CLIENT', 'LIST')).split(` sub=${channels} `).length - 1;

  const contract = storeContract(
    async () => {
      const warnings = { warn: () => {} };
      const { connection } = group;
      return opened(new RedisLockStore({ connection, prefix: uniquePrefix(), commandTimeoutMs: 10_000, warnings }));
    },
    { lacks: [] },
  );
  testStoreContract(eachCommand(contract));

  test('runs an idempotent call once, whose lock waits for a replica, and stores its result there', async () => {
    const clients = [fixture.client({ wait: '30s' }), fixture.client({ wait: '30s' })];
    let runs = 0;
    const pay = async (): Promise<number[]> =>
      Promise.all(clients.map(async (each) => each.idempotent('pay', () => ++runs)));
    expect([await pay(), await pay()].flat()).toEqual([1, 1, 1, 1]);
    for (const node of group.nodes) await waitFor(async () => ask(node, 'GET', `${fixture.prefix}:{pay}:answer`));
    await waitFor(async () => !(await clients[0]?.isLocked('pay')));
  });

  test("works through the user's client, which stays unchanged", async () => {
    const own = new Redis({ ...group.connection, keyPrefix: 'app:' });
    try {
      await waitFor(() => own.status === 'ready');
      const client = fixture.client({ connection: own });
      await client.run('order', async () => expect(await fixture.client().isLocked('order')).toBe(true));
      await client.close();
      expect(own.status).toBe('ready');
    } finally {
      own.disconnect();
    }
  });

  test("tries the next Sentinel if one hasn't noticed the failover and names a replica", async () => {
    const [master, sentinel] = [await group.currentMaster(), group.sentinels[0]];
    const replica = group.nodes.find((node) => node !== master);
    // All ports have five digits.
    const behind = await Network.to(sentinel?.port ?? 0);
    behind.rewrite(`${master.port}`, () => `${replica?.port}`);
    try {
      const sentinels = [{ host: '127.0.0.1', port: behind.port }, ...group.connection.sentinels];
      const client = fixture.client({ connection: { ...group.connection, sentinels } });
      expect(await client.run('order', () => 'served', { wait: '5s' })).toBe('served');
    } finally {
      await fixture.clear();
      behind.close();
    }
  });

  test("reports the reason if the Sentinels don't know the master, or if it accepts no more clients", async () => {
    const askedFor = async (connection: LockClientOptions['connection'], says: RegExp): Promise<void> => {
      fixture.warnings.length = 0;
      const client = fixture.client({ connection, commandTimeout: 300 });
      await waitFor(() => fixture.warnings.length > 0);
      expect(fixture.warnings).toEqual([expect.stringMatching(/^\[REDIS_UNREACHABLE\] Redis is unreachable/)]);
      expect(fixture.warnings).toEqual([expect.stringMatching(says)]);
      await expect(client.acquire('order', { wait: 0 })).rejects.toThrow(withDetails(says));
      await client.close();
    };
    await askedFor(
      { ...group.connection, name: 'other' },
      /the Sentinel at .* does not report the master: ERR No such master/,
    );
    const master = newRedis((await group.currentMaster()).url);
    try {
      await master.config('SET', 'maxclients', '1');
      await askedFor(group.connection, /ERR max number of clients reached/);
    } finally {
      await master.config('SET', 'maxclients', '1000');
      master.disconnect();
    }
  });

  test("logs once that the Sentinels' ACL denies a channel", async () => {
    const rights = ['+sentinel', '+subscribe', '+ping', 'resetchannels', '&+switch-master', '&+promoted-slave'];
    for (const each of group.sentinels) await askPatiently(each, 'ACL', 'SETUSER', 'app', 'on', '>p', ...rights);
    const client = fixture.client({
      connection: { ...group.connection, sentinelUsername: 'app', sentinelPassword: 'p' },
    });
    fixture.warnings.length = 0;
    await client.run('order', () => undefined);
    // The connection for commands, and the one that waits for replicas.
    for (const each of group.sentinels) await waitFor(async () => (await listenersOf(each, 2)) >= 2);
    await waitFor(() => fixture.warnings.length > 0);
    expect(fixture.warnings).toEqual([expect.stringMatching(/^\[PUBSUB_REFUSED\] .* Allow &\+selected-slave in/)]);
  });

  test('loses nothing in a planned failover, and keeps its leader', async () => {
    const [old, leader] = [await group.currentMaster(), group.sentinels[0]!];
    const [first, second] = [fixture.client({ wait: '30s' }), fixture.client({ wait: '30s' })];
    const terms: string[] = [];
    for (const each of [first, second])
      each.elect('boss', { onElected: () => void terms.push('elected'), onRevoked: (why) => void terms.push(why) });
    const [ended, forced, joined] = await Promise.all(['a', 'b', 'c'].map(async (key) => first.acquire(key)));
    const text = joined!.serialize();
    await waitFor(async () => terms.length > 0 && (await listenersOf(leader, 3)) >= 5);
    const watcher = new Redis({ host: '127.0.0.1', port: leader.port, protocol: 2, enableReadyCheck: false });
    fixture.closeLater(() => watcher.disconnect());
    await watcher.subscribe('+failover-state-wait-promotion');
    await Promise.all([once(watcher, 'message'), group.failOver()]);

    let runs = 0;
    const outcomes = await Promise.all([
      first.idempotent('pay', () => ++runs),
      second.tryRun('free', () => 'ran'),
      second.forceRelease('b').then(({ released }) => released.length),
      second.join(text),
      ended!.release(),
    ]);
    expect(outcomes.slice(0, 4)).toMatchObject([1, { ran: true }, 1, { held: true }]);
    await waitFor(async () => !(await group.namedMasters()).has(old.port));
    const master = await group.currentMaster();
    const third = fixture.client({ wait: '20s' });
    expect(await third.idempotent('pay', () => ++runs)).toBe(1);
    await third.run(['a', 'b'], () => undefined);
    await expect(forced!.extend()).rejects.toThrow(LockLostError);
    expect((await third.inspect('c')).holders).toHaveLength(2);
    expect(terms).toEqual(['elected']);
    await askPatiently(old, 'REPLICAOF', '127.0.0.1', master.port);
    await fixture.clear();
    await group.untilSettled();
  }, 180_000);

  test('reports a lock as lost if its master dies before any replica has it, with "replicas: false"', async () => {
    const failed = await group.currentMaster();
    const replicas = group.nodes.filter((node) => node !== failed);
    const holder = fixture.client({ ttl: '12s', replicas: false });
    const lost = once(holder.events, 'lost');
    const master = newRedis(failed.url);
    for (const replica of replicas) replica.pause();
    await master.call('CLIENT', 'KILL', 'TYPE', 'replica');
    const held = await holder.acquire('unheard');
    master.disconnect();
    await failed.kill();
    for (const replica of replicas) replica.resume();

    const [{ key, reason }] = (await lost) as [LockEvents['lost'][0]];
    expect({ key, reason, held: held.held }).toEqual({ key: 'unheard', reason: 'taken', held: false });
    expect(await held.release()).toBe('lost');
    await fixture.client().run('unheard', (lock) => expect(lock.fencingToken).toBeGreaterThan(held.fencingToken));
  }, 180_000);

  test('keeps serving all clients with growing tokens when the master is killed, and reports the lost locks', async () => {
    const contenders = Array.from({ length: 5 }, () => fixture.client({ ttl: '2s' }));
    const lost: string[] = [];
    const holder = fixture.client({ ttl: '3s' });
    holder.events.on('lost', ({ key }) => lost.push(key));
    const held = await holder.acquire('long');
    const crowd = new Crowd(contenders, ['order'], 4);
    await crowd.more(50);

    const failed = await group.currentMaster();
    await failed.kill();
    await waitFor(async () => (await group.currentMaster()) !== failed, { timeoutMs: 60_000 });
    await crowd.more(50, 60_000);
    await crowd.stop();
    expect(crowd.outOfOrder).toBe(0);

    // The lock was replicated or it was not: it is held, or reported as lost. What the new master says counts.
    const { isHeld } = await waitFor(
      async () =>
        held.extend().then(
          () => ({ isHeld: true }),
          (error: unknown) => (error instanceof LockLostError ? { isHeld: false } : undefined),
        ),
      { timeoutMs: 60_000 },
    );
    expect(lost).toEqual(isHeld ? [] : ['long']);
    expect(await held.release()).toBe(isHeld ? 'released' : 'lost');
    await fixture.client().run('long', (lock) => expect(lock.fencingToken).toBeGreaterThan(held.fencingToken));

    const settled = deferred();
    void fixture.clear().then(() => settled.resolve());
    await settled.promise;
  }, 180_000);
});
