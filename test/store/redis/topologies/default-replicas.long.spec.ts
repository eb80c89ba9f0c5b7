import { describe, expect, test } from '@jest/globals';
import { CronTime } from 'cron';
import type { LockClient, LockOptions } from 'nestjs-redis-lock/core';
import { slotOf } from '../../../../libs/redis-lock/src/store/redis/cluster/hash-slots.js';
import { Network } from '../../../../testkit/network/network.ts';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { Service } from '../../../../testkit/network/service-profiles.ts';
import { askPatiently as ask } from '../../../../testkit/topologies/ask.ts';
import { startCluster, startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { diskless } from '../../../../testkit/topologies/nodes.ts';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { CommandLog } from '../../../support/inspecting/command-log.js';
import { connected } from '../../../support/time/connected.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { coreOf } from '../../../../libs/redis-lock/src/client/core-of.js';

const REMEDY = 'If you removed the replicas on purpose, restart the application or set "replicas: false"';
const REFUSED = { code: 'LOCK_UNAVAILABLE', message: expect.stringContaining(REMEDY) };
const DOWN = { status: 'down', problems: [{ reason: 'refusing', message: expect.stringContaining(REMEDY) }] };

/** For a client whose calls are meant to fail, and so wait for this long. */
const IMPATIENT = { commandTimeout: '1s', wait: '3s' } as const;

async function untilReplicas(master: RedisServer, count: number): Promise<void> {
  await waitFor(
    async () => String(await ask(master, 'INFO', 'replication')).split('state=online').length === count + 1,
  );
}

/** How many WAITs a server has run or refused. */
async function waitsOn(server: RedisServer): Promise<number> {
  const [, calls = 0, refused = 0] =
    /cmdstat_wait:calls=(\d+).*rejected_calls=(\d+)/.exec(String(await ask(server, 'INFO', 'commandstats'))) ?? [];
  return Number(calls) + Number(refused);
}

async function waitsDuring(server: RedisServer, action: () => Promise<unknown>): Promise<number> {
  const before = await waitsOn(server);
  await action();
  return (await waitsOn(server)) - before;
}

const lockOnce = async (client: LockClient, key = 'order'): Promise<string> => client.run(key, () => 'done');

describeWithRedisServer('A lock without the option "replicas"', () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT, wait: '30s' }));

  async function replicaOf({ port }: RedisServer): Promise<RedisServer> {
    return fixture.ownRedis(...diskless, '--replicaof', '127.0.0.1', String(port));
  }

  async function group(count: number): Promise<{ master: RedisServer; replicas: RedisServer[]; connection: string }> {
    const master = await fixture.ownRedis(...diskless);
    const replicas = await Promise.all(Array.from({ length: count }, async () => replicaOf(master)));
    await untilReplicas(master, count);
    return { master, replicas, connection: master.url };
  }

  async function remove(master: RedisServer, replicas: readonly RedisServer[]): Promise<void> {
    await Promise.all(replicas.map(async (replica) => replica.kill()));
    await untilReplicas(master, 0);
  }

  async function logOf(server: RedisServer): Promise<CommandLog> {
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    const log = await CommandLog.start(redis);
    fixture.closeLater(log.stop);
    return log;
  }

  describe('on a master with two replicas', () => {
    test('starts no kind of work until one of them has the lock', async () => {
      const { master, replicas, connection } = await group(2);
      const other = fixture.client({ connection, replicas: false });
      const [held, shared] = [await other.acquire('granted'), await other.acquire('joined')];
      const job = { cronTime: new CronTime(new Date()) };
      const kinds: Record<string, (client: LockClient, work: () => void) => unknown> = {
        plain: async (client, work) => client.run('plain', work),
        single: async (client, work) => client.tryRun('single', work),
        fair: async (client, work) => client.run('fair', work, { fair: true }),
        several: async (client, work) => client.run(['a', 'b'], work),
        permit: async (client, work) => client.run('permit', work, { permits: 2 }),
        reader: async (client, work) => client.run('reader', work, { mode: 'read' }),
        granted: async (client, work) => client.run('granted', work),
        joined: async (client, work) => client.join(shared.serialize()).then(work),
        idempotent: async (client, work) => client.idempotent('pay', work),
        task: async (client, work) => client.guard('export', work).call(job),
        leader: (client, work) => client.elect('leader', { onElected: work }),
      };
      const clients = Object.keys(kinds).map((connectionName) =>
        fixture.client({ connection: { port: master.port, connectionName }, commandTimeout: '30s' }),
      );
      await Promise.all(clients.map(connected));
      for (const replica of replicas) replica.pause();
      const started: string[] = [];
      const calls = Object.entries(kinds).map(([name, call], at) => call(clients[at]!, () => void started.push(name)));
      await waitFor(async () => ask(master, 'EXISTS', `${fixture.redisKey('granted')}:queue`));
      await held.release();
      for (const name of Object.keys(kinds))
        await waitFor(
          async () => new RegExp(`name=${name} .*flags=b`).test(String(await ask(master, 'CLIENT', 'LIST'))),
          { what: name },
        );
      expect(started).toEqual([]);
      replicas[0]?.resume();
      await Promise.all(calls);
      await waitFor(() => started.length === clients.length);
      expect(started.toSorted()).toEqual(Object.keys(kinds).toSorted());
    });

    test('waits for them even if a caller with "replicas: false" has got the lock for it', async () => {
      const { master, connection } = await group(2);
      const client = fixture.client({ connection });
      const held = await client.acquire('order', { replicas: false });
      const next = lockOnce(client);
      expect(await waitsDuring(master, async () => Promise.all([held.release(), next]))).toBe(1);
    });

    test('shares one renewal and one WAIT with the locks of its batch, and they are all replicated', async () => {
      const { master, replicas, connection } = await group(2);
      const client = fixture.client({ connection });
      await lockOnce(client);
      replicas[1]?.pause();
      const log = await logOf(master);
      const keys = Array.from({ length: 20 }, (_, n) => `order:${n}`);
      await Promise.all(keys.map(async (key) => client.acquire(key)));
      expect(await ask(replicas[0]!, 'EXISTS', ...keys.map((key) => fixture.redisKey(key)))).toBe(20);
      // The first lock is sent at once, and the others in a batch.
      const { renew, wait } = await log.tally();
      expect(wait).toBeLessThanOrEqual(2);
      expect(renew).toBe(wait);
    });

    test('goes on with one, is refused with none, and works again once one is back', async () => {
      const { master, replicas, connection } = await group(2);
      const client = fixture.client({ connection, ...IMPATIENT });
      await connected(client);
      await replicas[0]?.kill();
      expect(await waitsDuring(master, async () => lockOnce(client))).toBeGreaterThan(0);
      expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });

      await remove(master, replicas.slice(1));
      expect(await client.health({ timeout: '10s' })).toMatchObject(DOWN);
      const errors = await Promise.all([rejection(lockOnce(client)), rejection(client.tryAcquire('payment'))]);
      expect(errors).toMatchObject([REFUSED, { ...REFUSED, acknowledged: 0 }]);
      await waitFor(() =>
        fixture.warnings.some((line) => line.startsWith('[REDIS_REFUSING]') && line.includes(REMEDY)),
      );

      const patient = client.run('stock', () => 'done', { wait: '50s' });
      await replicaOf(master);
      expect(await patient).toBe('done');
      expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });
    });

    test('works again without them after either remedy', async () => {
      const { master, replicas, connection } = await group(2);
      const [client, without] = [fixture.client({ connection }), fixture.client({ connection, replicas: false })];
      await Promise.all([client, without].map(connected));
      await remove(master, replicas);
      const off: LockOptions = { replicas: false };
      const results = [
        await client.run('order', () => 'done', off),
        await client.guard('export', () => 'done', off).call({ cronTime: new CronTime(new Date()) }),
        await lockOnce(without),
        await lockOnce(fixture.client({ connection })),
      ];
      expect(results).toEqual(['done', 'done', 'done', 'done']);
      expect(await without.health()).toMatchObject({ status: 'up' });
      expect(await waitsOn(master)).toBe(0);
    });

    test('is refused on the old master even after a reconnect, and granted on the new one without a replica', async () => {
      const { master, replicas } = await group(2);
      const [promoted, other] = replicas as [RedisServer, RedisServer];
      const address = await Network.to(master.port);
      fixture.closeLater(() => address.close());
      const client = fixture.client({ connection: address.url, ...IMPATIENT });
      await client.run('order', () => undefined, { wait: '30s' });
      await ask(promoted, 'REPLICAOF', 'NO', 'ONE');
      await remove(master, [other]);
      await ask(master, 'CLIENT', 'KILL', 'TYPE', 'normal');
      expect(await rejection(lockOnce(client))).toMatchObject(REFUSED);

      address.pointAt(promoted.port);
      await ask(master, 'CLIENT', 'KILL', 'TYPE', 'normal');
      expect(await client.run('payment', () => 'done', { wait: '30s' })).toBe('done');
      expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });
    });

    test('follows to a new master with all its connections, although the old one keeps them open', async () => {
      const [old, next] = await Promise.all([group(2), group(2)]);
      const address = await Network.to(old.master.port);
      fixture.closeLater(() => address.close());
      const client = fixture.client({ connection: address.url });
      await connected(client);
      const [, id] = /id=(\d+) .*cmd=evalsha/.exec(String(await ask(old.master, 'CLIENT', 'LIST'))) ?? [];
      await lockOnce(client);
      address.pointAt(next.master.port);
      await ask(old.master, 'CLIENT', 'KILL', 'ID', String(id));
      expect(await client.run('payment', () => 'done', { ttl: '1h', wait: '10s' })).toBe('done');
      expect(await waitsOn(next.master)).toBe(1);
    });

    test('is granted again on a master that was demoted and promoted, although it has no replica left', async () => {
      const { master, replicas, connection } = await group(2);
      const client = fixture.client({ connection, commandTimeout: '1s' });
      await lockOnce(client);
      await remove(master, replicas);
      await ask(master, 'REPLICAOF', '127.0.0.1', String(replicas[0]?.port));
      await ask(master, 'REPLICAOF', 'NO', 'ONE');
      expect(await lockOnce(client)).toBe('done');
      expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });
    });

    test('is still refused on a promoted master that has lost its replicas, once its backlog has expired', async () => {
      const { master: first, replicas } = await group(1);
      const [master] = replicas as [RedisServer];
      await ask(master, 'REPLICAOF', 'NO', 'ONE');
      await ask(first, 'REPLICAOF', '127.0.0.1', String(master.port));
      const second = await replicaOf(master);
      await untilReplicas(master, 2);
      const client = fixture.client({ connection: master.url, ...IMPATIENT });
      await client.run('order', () => undefined, { wait: '30s' });
      await ask(master, 'CONFIG', 'SET', 'repl-backlog-ttl', 1);
      await remove(master, [first, second]);
      await waitFor(async () => String(await ask(master, 'INFO', 'replication')).includes('repl_backlog_active:0'));
      expect(await client.health({ timeout: '10s' })).toMatchObject(DOWN);
    });

    test('is neither busy nor left behind when new connections lead to another master', async () => {
      const [old, next] = await Promise.all([group(2), group(2)]);
      const address = await Network.to(old.master.port, next.master.port);
      fixture.closeLater(() => address.close());
      const client = fixture.client({ connection: address.url });
      await connected(client);
      address.pointAt(next.master.port);
      await waitFor(() => address.count() === 2);
      expect(await client.tryAcquire('order')).not.toBeNull();
      const holders = [old, next].map(async ({ master }) => ask(master, 'EXISTS', fixture.redisKey('order')));
      expect(await Promise.all(holders)).toEqual([0, 1]);
    });

    test('goes on after a password has changed, and is reported as down without a connection for WAIT', async () => {
      const { master, replicas } = await group(2);
      await ask(master, 'ACL', 'SETUSER', 'app', 'on', '>old', '~*', '&*', '+@all');
      const client = fixture.client({ connection: `redis://app:old@127.0.0.1:${master.port}` });
      const clients = async (): Promise<string> => String(await ask(master, 'CLIENT', 'LIST'));
      await connected(client);
      await waitFor(async () => (await clients()).split('user=app').length === 3);
      await ask(master, 'ACL', 'SETUSER', 'app', '>new', '<old');

      for (const replica of replicas) replica.pause();
      const first = client.tryAcquire('order');
      const id = await waitFor(async () => /id=(\d+) .*flags=b/.exec(await clients())?.[1]);
      const second = client.tryAcquire('payment');
      await waitFor(async () => String(await ask(master, 'ACL', 'LOG')).includes('auth'));
      for (const replica of replicas) replica.resume();
      expect(await Promise.all([first, second])).toMatchObject([{ key: 'order' }, { key: 'payment' }]);
      expect(await lockOnce(client, 'stock')).toBe('done');
      expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });

      await ask(master, 'CLIENT', 'KILL', 'ID', String(id));
      await waitFor(async () => (await client.health({ timeout: '10s' })).status === 'down');
    });

    test.each(['acquire', 'join'])('%s starts with its full lease after a slow replica', async (kind) => {
      const { master, replicas, connection } = await group(2);
      const client = fixture.client({ connection, commandTimeout: '30s' });
      const options = { ttl: '10s', renew: false } as const;
      const shared = await fixture
        .client({ connection, replicas: false })
        .acquire('joined', { ttl: 5_000, renew: false });
      await connected(client);
      for (const replica of replicas) replica.pause();
      const waits = await waitsOn(master);
      const pending = kind === 'join' ? client.join(shared.serialize(), options) : client.acquire('order', options);
      const key = fixture.redisKey(kind === 'join' ? 'joined' : 'order');
      const expiry = async (): Promise<number> => Number(await ask(master, 'PTTL', key)) + Date.now();
      await waitFor(async () => (await waitsOn(master)) > waits);
      const before = await expiry();
      await waitFor(() => before - Date.now() < 9_000);
      replicas[0]?.resume();
      await pending;
      expect(await expiry()).toBeGreaterThan(before + 500);
      expect(await waitsOn(master)).toBe(waits + 1);
    });

    test('names the replicas if its lease ends while it waits for them', async () => {
      const { master, replicas } = await group(2);
      const network = await Network.to(master.port);
      fixture.closeLater(() => network.close());
      const client = fixture.client({ connection: network.url, commandTimeout: '30s' });
      await lockOnce(client, 'first');
      for (const replica of replicas) replica.pause();
      const error = rejection(client.acquire('order', { ttl: 500, wait: '3s' }));
      await waitFor(async () => (await waitsOn(master)) === 2);
      await waitFor(async () => (await ask(master, 'EXISTS', fixture.redisKey('order'))) === 0);
      network.delay('answers', () => 600);
      replicas[0]?.resume();
      expect(await error).toMatchObject({ message: expect.stringContaining('expired during the wait for replicas') });
    });

    test('tries again after an unknown error from a WAIT that has worked before', async () => {
      const { master } = await group(2);
      const errors: string[] = [];
      const { network } = await Service.before(master.port, {
        refuses: ([name]) => (name === 'wait' ? errors.pop() : undefined),
      });
      fixture.closeLater(() => network.close());
      const client = fixture.client({ connection: network.url });
      await lockOnce(client);
      errors.push('ERR backend timeout');
      expect([await waitsDuring(master, async () => lockOnce(client)), errors]).toEqual([1, []]);
    });

    test('starts to wait once WAIT is granted', async () => {
      const { master, connection } = await group(2);
      await ask(master, 'ACL', 'SETUSER', 'default', '-wait');
      const client = fixture.client({ connection });
      await lockOnce(client);
      await ask(master, 'ACL', 'SETUSER', 'default', '+wait');
      await waitFor(async () => waitsDuring(master, async () => lockOnce(client)));
      expect(await waitsDuring(master, async () => lockOnce(client))).toBe(1);
      expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });
    });

    test('tries WAIT only once where that is forbidden, and then does without and reports it', async () => {
      const { master, replicas, connection } = await group(2);
      await ask(master, 'ACL', 'SETUSER', 'default', '-wait');
      const [client, idle] = [fixture.client({ connection }), fixture.client({ connection })];
      await connected(idle);
      expect([await lockOnce(client), await lockOnce(client), await waitsOn(master)]).toEqual(['done', 'done', 1]);
      expect(fixture.warnings).toEqual([expect.stringMatching(/^\[COMMAND_REFUSED] Redis refuses WAIT.*Grant \+wait/)]);
      await remove(master, replicas);
      const degraded = {
        status: 'degraded',
        problems: [{ reason: 'replicas_missing', message: expect.stringContaining('+wait') }],
      };
      expect([await client.health(), await idle.health()]).toMatchObject([degraded, degraded]);
      // Otherwise, a burst of events would count as an outage, and failing calls wouldn't be logged.
      expect(coreOf(client).engine.failures.isFaultKnown()).toBe(false);
      expect(await fixture.client({ connection, replicas: false }).health()).toMatchObject({ status: 'up' });
    });

    test('is refused as unavailable on every node while they are gone, but times out behind a real holder', async () => {
      const { master, replicas, connection } = await group(2);
      const nodes = [1, 2].map(() => fixture.client({ connection, ...IMPATIENT, wait: '5s' }));
      await Promise.all(nodes.map(async (node) => connected(node)));
      await fixture.client({ connection }).acquire('import');
      await remove(master, replicas);
      const errors = await Promise.all(nodes.map(async (node) => rejection(lockOnce(node))));
      expect(errors).toMatchObject([REFUSED, REFUSED]);
      expect(await rejection(nodes[0]!.acquire('import', { wait: '2s' }))).toMatchObject({ code: 'LOCK_TIMEOUT' });
    });

    test.each([
      ['reports no replicas', { info: 'redis_version:7.1\r\nrole:master\r\n' }],
      [
        'rejects the arguments of WAIT',
        { refuses: ([name]: string[]) => (name === 'wait' ? 'ERR syntax' : undefined) },
      ],
    ])('does without on a service that %s', async (_, profile) => {
      const { master } = await group(2);
      const { network } = await Service.before(master.port, profile);
      fixture.closeLater(() => network.close());
      expect([await lockOnce(fixture.client({ connection: network.url })), await waitsOn(master)]).toEqual(['done', 0]);
    });
  });

  test('sends nothing more on a master with one replica, and goes on without it', async () => {
    const { master, replicas, connection } = await group(1);
    const client = fixture.client({ connection });
    await connected(client);
    const log = await logOf(master);
    for (let n = 0; n < 20; n++) await lockOnce(client);
    // A busy machine may take long enough for a count to be due.
    const { acquire, release, renew, wait, info = 0 } = await log.tally();
    expect({ acquire, release, renew, wait }).toEqual({ acquire: 20, release: 20 });
    expect(info).toBeLessThanOrEqual(1);
    await remove(master, replicas);
    expect(await lockOnce(client)).toBe('done');
  });

  test('starts to wait when a second replica is added, on a busy client and on an idle one', async () => {
    const { master, connection } = await group(1);
    const [busy, idle] = [
      fixture.client({ connection }),
      fixture.client({ connection: { port: master.port, keepAlive: 1_000 } }),
    ];
    await Promise.all([busy, idle].map(connected));
    await replicaOf(master);
    await waitFor(async () => waitsDuring(master, async () => lockOnce(busy)));
    await waitFor(() => coreOf(idle).deps.store.defaultReplicas?.('order'));
    expect(await waitsDuring(master, async () => lockOnce(idle))).toBe(1);
  });

  test('with Sentinel, keeps its caller waiting through a failover, and waits for replicas again once there are two', async () => {
    const sentinels = await startSentinelGroup({ sentinels: 1, downAfterMs: 3_000 });
    fixture.closeLater(sentinels.stop);
    const [old, ...replicas] = sentinels.nodes as [RedisServer, ...RedisServer[]];
    const client = fixture.client({ connection: sentinels.connection, commandTimeout: '1s', wait: '2m' });
    await lockOnce(client);
    for (const replica of replicas) await ask(replica, 'CONFIG', 'SET', 'masterauth', 'cut');
    await ask(old, 'CLIENT', 'KILL', 'TYPE', 'replica');
    const acquiring = client.acquire('stock');
    await waitFor(async () => (await waitsOn(old)) > 2);
    await old.kill();
    for (const replica of replicas) await ask(replica, 'CONFIG', 'SET', 'masterauth', '');
    await acquiring;
    const next = await sentinels.currentMaster();
    expect(await ask(next, 'EXISTS', fixture.redisKey('stock'))).toBe(1);

    await old.start();
    await waitFor(async () => waitsDuring(next, async () => lockOnce(client)));
  }, 180_000);

  test('in a Cluster, waits only on the shards that have two replicas', async () => {
    const cluster = await startCluster({ masters: 2, replicasPerMaster: 2 });
    fixture.closeLater(async () => cluster.stop());
    for (const node of cluster.nodes) await ask(node, 'CONFIG', 'SET', 'cluster-node-timeout', 60_000);
    const [full, reduced] = cluster.nodes as [RedisServer, RedisServer];
    await untilReplicas(full, 2);
    await (await cluster.replicaOf(reduced)).kill();
    await untilReplicas(reduced, 1);
    const keyOn = async (master: RedisServer): Promise<string> => {
      for (let n = 0; ; n++) if ((await cluster.masterOf(slotOf(fixture.redisKey(`k${n}`)))) === master) return `k${n}`;
    };
    const [onFull, onReduced] = [await keyOn(full), await keyOn(reduced)];
    const client = fixture.client({ connection: { cluster: [full.url] }, ...IMPATIENT });
    for (const key of [onFull, onReduced]) await client.run(key, () => undefined, { wait: '30s' });
    expect([(await waitsOn(full)) > 0, await waitsOn(reduced)]).toEqual([true, 0]);

    await Promise.all(cluster.nodes.slice(2).map(async (replica) => replica.kill()));
    await untilReplicas(full, 0);
    expect(await rejection(lockOnce(client, onFull))).toMatchObject(REFUSED);
    expect(await lockOnce(client, onReduced)).toBe('done');
    expect(await client.health({ timeout: '10s' })).toMatchObject({
      status: 'degraded',
      problems: [{ reason: 'node_away', message: expect.stringContaining(REMEDY) }],
    });
  }, 180_000);
});
