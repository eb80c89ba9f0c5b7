import { expect, jest, test } from '@jest/globals';
import { Cluster } from 'ioredis';
import { LockUnavailableError } from 'nestjs-redis-lock/core';
import { storeContract, type StoreUnderTest } from 'nestjs-redis-lock/testing';
import { ClusterConnection } from '../../../../libs/redis-lock/src/store/redis/cluster/cluster-connection.js';
import { Subscription } from '../../../../libs/redis-lock/src/store/redis/connection/subscription.js';
import { time } from '../../../../libs/redis-lock/src/shared/time.js';
import { physicalKey } from '../../../../libs/redis-lock/src/store/redis/physical-key.js';
import { RedisLockStore } from '../../../../libs/redis-lock/src/store/redis/redis.store.js';
import { renewScript } from '../../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { tagOf } from '../../../../libs/redis-lock/src/store/redis/cluster/hash-slots.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { deferred, waitFor } from '../../../support/time/wait-for.js';
import { ClusterFixture } from '../../../support/fixtures/cluster-fixture.js';
import { describeWithRedisServer, uniquePrefix } from '../../../support/servers/redis.js';
import { opened, testStoreContract } from '../../contract/run-contract.js';
import { documentedPermissions, makeUser, refusals } from '../../../support/servers/acl.js';

describeWithRedisServer('A Cluster', () => {
  const fixture = ClusterFixture.use();

  const open = async (): Promise<StoreUnderTest> => {
    const warnings = { warn: () => {} };
    const connection = { cluster: fixture.cluster.seeds };
    return opened(new RedisLockStore({ connection, prefix: uniquePrefix(), commandTimeoutMs: 10_000, warnings }));
  };
  testStoreContract(storeContract(open, { lacks: ['listening'] }));

  test('locks, queues and releases any key, and leaves only the counters', async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    for (const key of ['a', '{a}b', 'a{}b', '}{', '{}', 'a:b', 'x{y', '\\', '中文', '😀', ' ', '__proto__']) {
      const held = await one.acquire(key);
      const waiting = other.acquire(key, { wait: '20s' });
      await waitFor(
        async () => (await one.isLocked(key)) && (await fixture.redisKeys()).some((name) => name.endsWith(':queue')),
      );
      await held.release();
      const next = await waiting;
      expect(next.fencingToken).toBeGreaterThan(held.fencingToken);
      await next.release();
    }
    expect((await fixture.redisKeys()).filter((name) => !name.startsWith(`${fixture.prefix}:fence:{`))).toEqual([]);
    expect(fixture.warnings).toEqual([]);
  });

  test("checks the permission to publish on the inbox's node, so that no other node can delay it", async () => {
    const source = { cluster: fixture.cluster.seeds };
    const servers = new ClusterConnection({ source, commandTimeoutMs: 10_000, scripts: [], warnings: { warn() {} } });
    fixture.closeLater(async () => servers.close());
    await waitFor(() => servers.lockServers().filter(({ server }) => server.isReady).length === 3);
    const random = jest.spyOn(time, 'random').mockReturnValue(0.99);
    const isOpen = deferred();
    const subscription = new Subscription({
      servers,
      commandTimeoutMs: 10_000,
      channels: ['inbox'],
      onMessage() {},
      onRefused() {},
      onOpened: () => isOpen.resolve(),
    });
    fixture.closeLater(async () => subscription.close());
    const checks = servers.lockServers().map(({ server }) => jest.spyOn(server, 'checkPublishPermission'));
    subscription.open();
    random.mockRestore();
    await isOpen.promise;
    expect(checks.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 1]);
  });

  test('has one counter per slot, however many locks the slot has', async () => {
    const client = fixture.client();
    for (let n = 0; n < 50; n++) await client.run(`{tag}${n}`, () => undefined);
    expect(await fixture.redisKeys()).toEqual([`${fixture.prefix}:fence:{${tagOf(fixture.slotOf('{tag}0'))}}`]);
  });

  test("reports foreign data in place of a slot's counter, and leaves it alone", async () => {
    const client = fixture.client();
    await client.run('order', () => undefined);
    const [fence = ''] = await fixture.redisKeys();
    const node = new Cluster(fixture.cluster.seeds);
    try {
      await node.set(fence, 'a text');
      const error = await rejection(client.acquire('order', { wait: '1m' }));
      expect(error).toBeInstanceOf(LockUnavailableError);
      expect(error).toHaveProperty(
        'details',
        expect.stringContaining(`stored as "${fence}" in Redis: a string that is no`),
      );
      expect(await node.get(fence)).toBe('a text');
      await node.del(fence);
      await client.run('order', () => undefined);
    } finally {
      node.disconnect();
    }
  });

  test("works through the user's client, which stays unchanged", async () => {
    const own = new Cluster(fixture.cluster.seeds, {
      keyPrefix: 'app:',
      scaleReads: 'all',
      redisOptions: { connectionName: 'app' },
    });
    try {
      await waitFor(() => own.status === 'ready');
      const options = { ...own.options };
      const client = fixture.client({ connection: own });
      await client.run('order', async () => expect(await fixture.client().isLocked('order')).toBe(true));
      await client.close();
      expect(own.status).toBe('ready');
      expect({ ...own.options }).toEqual(options);
    } finally {
      own.disconnect();
    }
  });

  test('works for the user that docs/redis-setups.md describes, and needs no other permission', async () => {
    const rights = [
      ...documentedPermissions(fixture.prefix),
      '+cluster|slots',
      '+asking',
      '+readonly',
      '+client|setname',
    ];
    await makeUser(fixture.cluster.nodes, fixture.prefix, rights);
    const redisOptions = { username: fixture.prefix, password: 'secret' };
    const [one, other] = [1, 2].map(() =>
      fixture.client({ connection: { cluster: fixture.cluster.seeds, options: { redisOptions } } }),
    );
    const held = await one?.acquire('order', { ttl: '1m' });
    await held?.extend();
    const waiting = other?.acquire('order', { wait: '20s' });
    await waitFor(async () => (await fixture.redisKeys()).some((name) => name.endsWith(':queue')));
    await held?.release();
    expect(await (await waiting)?.release()).toBe('released');
    expect(await refusals(fixture.cluster.nodes)).toEqual([]);
  });

  test('rejects a caller that waits for the slot table when it is closed, and opens no further connection', async () => {
    const servers = new ClusterConnection({
      source: { cluster: fixture.cluster.seeds },
      commandTimeoutMs: 10_000,
      warnings: { warn: () => {} },
      scripts: [],
    });
    const topology = Reflect.get(Reflect.get(servers, 'discovery'), 'cluster') as Cluster;
    const closing = new Promise<void>((resolve, reject) =>
      topology.prependOnceListener('refresh', () => void servers.close().then(resolve, reject)),
    );
    const lock = physicalKey(fixture.prefix, 'first');
    const asked = servers.run(renewScript, 'first', [lock], ['nobody#1/1', 1_000]);
    expect(await rejection(asked)).toMatchObject({ details: expect.stringContaining('the client was closed') });
    await closing;
    // The sockets of its nodes may still say that they are closed when it has ended.
    expect(topology.status).toMatch(/^(end|close)$/);
    // It is known now where to connect to.
    expect(topology.slots.length).toBeGreaterThan(0);
    expect(await rejection(servers.run(renewScript, 'first', [lock], ['nobody#1/1', 1_000]))).toBeDefined();
    expect(Reflect.get(servers, 'nodes')).toEqual(new Map());
  });

  test('is reported as unavailable when it is unreachable, never as busy', async () => {
    const client = fixture.client({ connection: { cluster: [{ host: '127.0.0.1', port: 1 }] }, commandTimeout: 200 });
    const refused = await client.acquire('order', { wait: 0 }).catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(LockUnavailableError);
    const closed = deferred();
    void client.close().then(closed.resolve);
    await closed.promise;
  });

  test('leaves nothing open if it is closed while it reads the slots', async () => {
    const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;
    const before = timers();
    const client = fixture.client();
    await client.isLocked('order');
    const closed = deferred();
    const read = jest.spyOn(Cluster.prototype, 'refreshSlotsCache').mockImplementation(function (this: Cluster, done) {
      read.mockRestore();
      this.refreshSlotsCache(done);
      void client.close().then(closed.resolve);
    });
    try {
      await closed.promise;
      await waitFor(() => timers() <= before);
    } finally {
      read.mockRestore();
    }
    expect(timers()).toBeLessThanOrEqual(before);
  });
});
