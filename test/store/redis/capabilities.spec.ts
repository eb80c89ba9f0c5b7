import { describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import type { Grant } from '../../../libs/redis-lock/src/store/lock-store.js';
import { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import { PROFILES, Service, type Profile } from '../../../testkit/network/service-profiles.ts';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { slotOf } from '../../../libs/redis-lock/src/store/redis/cluster/hash-slots.js';

const SHARDED = PROFILES['a sharded endpoint'];
const SERVERLESS = PROFILES['ElastiCache Serverless'];
const KEYS = ['order:7', 'order:{7}', '{a}{b}', 'a}b', '{}', 'x{y', '{订单}🔒'];
const LEASE = { leaseMs: 60_000, withinMs: 10_000 };

describeWithRedisServer('A hosted Redis', () => {
  const fixture = LockFixture.use();

  async function rent(profile: Profile): Promise<Service> {
    const service = await Service.before(fixture.server.port, profile);
    fixture.closeLater(() => service.network.close());
    return service;
  }

  function storeOf({ connection }: Service): RedisLockStore {
    const warnings = { warn: () => {} };
    const store = new RedisLockStore({ connection, prefix: fixture.prefix, commandTimeoutMs: 10_000, warnings });
    fixture.closeLater(() => store.close());
    return store;
  }

  const tokenOf = (client: LockClient, key: string): Promise<number> => client.run(key, (lock) => lock.fencingToken);

  test.each(['a non local key in a cluster node', 'keys that do not hash to the same slot'])(
    'is detected as sharded by a running client whose script accessed %s',
    async (what) => {
      const profile: Profile = { crossSlot: `ERR Script attempted to access ${what}` };
      const client = fixture.client({ connection: (await rent(profile)).connection });
      const before = await tokenOf(client, 'order');
      profile.slotOf = (key) => slotOf(key);
      expect(await tokenOf(client, 'order')).toBeGreaterThan(before);
    },
  );

  describe.each(Object.entries<Profile>(PROFILES))('with the rules of %s', (_, profile) => {
    test('locks any key under its usual name, and is healthy', async () => {
      const [client, direct] = [fixture.client({ connection: (await rent(profile)).connection }), fixture.client()];
      expect(await client.health()).toMatchObject({ status: 'up' });
      expect(await fixture.redisKeys()).toEqual([]);
      for (const key of KEYS) expect(await client.run(key, () => direct.isLocked(key))).toBe(true);
    });

    test("delivers a grant to a waiter that doesn't poll", async () => {
      const service = await rent(profile);
      const [holder, waiter] = [storeOf(service), storeOf(service)];
      const [open, grant] = [deferred<void>(), deferred<Grant>()];
      waiter.grants('b', { opened: open.resolve, granted: grant.resolve, refused: () => {} }).open();
      await open.promise;
      const key = 'order:{7}';
      const { token } = await holder.acquire({ key, member: 'a#1', ...LEASE });
      await waiter.acquire({ key, member: 'b#1', queue: {}, ...LEASE });
      await holder.release({ key, member: 'a#1', token, minHoldMs: 0 });
      await holder.close();
      expect(await grant.promise).toMatchObject({ key, member: 'b#1' });
    });
  });

  test('has the same counters through its endpoint and through its Cluster API', async () => {
    const { network, connection } = await rent(PROFILES['standard hashing with the Cluster API']);
    for (const client of [fixture.client({ connection }), fixture.client({ connection: network.url })]) {
      for (const key of KEYS) await tokenOf(client, key);
    }
    expect(await fixture.redisKeys()).toHaveLength(KEYS.length);
  });

  test('whose proxy and shards parse tags differently refuses only keys with a tag, and explains why', async () => {
    const { connection } = await rent({ slotOf: (key) => slotOf(key, true) * 16_384 + slotOf(key) });
    const client = fixture.client({ connection });
    await expect(client.acquire('order:{7}')).rejects.toThrow('remove the braces from the key');
    expect(await client.run('order:7', () => 'done')).toBe('done');
  });

  test('logs only what needs action, and once, however often it reconnects', async () => {
    const { network } = await rent(SERVERLESS);
    const client = fixture.client({ connection: network.url });
    await connected(client);
    network.cut();
    await connected(client);
    expect(fixture.warnings.filter((warning) => !/^\[REDIS_(UNREACHABLE|RECOVERED)\]/.test(warning))).toEqual([
      expect.stringContaining('does not report its maxmemory-policy'),
    ]);
  });

  test('is probed again if the first probe got no reply', async () => {
    const service = await rent({ ...SERVERLESS, notInScripts: { EXISTS: 'ERR internal error' } });
    const client = fixture.client({ connection: service.connection });
    await waitFor(() => fixture.warnings.length > 0);
    service.profile = SERVERLESS;
    await fixture.redis.script('FLUSH');
    await tokenOf(client, 'order');
    // Only the result of a probe loads the scripts that this lock didn't need.
    const loaded = async (): Promise<number> => Number(/cached_scripts:(\d+)/.exec(await fixture.redis.info())?.[1]);
    expect(await waitFor(async () => (await loaded()) > 5)).toBe(true);
  });

  test('warns that a quorum is a guess if INFO reports no replicas', async () => {
    const { connection } = await rent(SERVERLESS);
    const client = fixture.client({ connection, replicas: { ack: 'quorum', timeout: 10 } });
    await expect(client.acquire('order', { wait: 0 })).rejects.toMatchObject({ acknowledged: 0 });
    expect(fixture.warnings).toContainEqual(expect.stringContaining('does not report how many replicas it has'));
  });

  describe('that is sharded while clients are connected', () => {
    test('issues growing tokens to old and new clients, although the counter was ahead of the clock', async () => {
      const service = await rent({});
      await fixture.redis.set(fixture.fence, (Date.now() + 3_600_000) * 1_000);
      const early = fixture.client({ connection: service.connection });
      const before = await tokenOf(early, 'a');
      service.profile = SHARDED;
      const late = fixture.client({ connection: service.connection });
      for (const [key, clients] of Object.entries({ a: [early, late, early], b: [late, early, late] })) {
        let last = before;
        for (const client of clients) {
          const token = await tokenOf(client, key);
          expect(token).toBeGreaterThan(last);
          last = token;
        }
      }
    });

    test('renews, lists and releases the locks that were held', async () => {
      const service = await rent({});
      const [renewer, lister, releaser] = [storeOf(service), storeOf(service), storeOf(service)];
      const take = async (store: RedisLockStore, index: number) => {
        const command = { key: `key-${index}`, member: 'a#1', minHoldMs: 0, ...LEASE };
        return { ...command, token: (await store.acquire(command)).token };
      };
      const held = await Promise.all([renewer, lister, releaser].map(take));
      service.profile = SHARDED;
      expect(await Promise.all(renewer.renew(held))).toMatchObject(held.map(() => ({ status: 'renewed' })));
      expect((await lister.admin.list({ limit: 10 })).locks).toHaveLength(3);
      const released = await Promise.all(held.map((lock) => releaser.release(lock)));
      expect(released).toEqual(held.map(() => ({ status: 'released' })));
    });
  });

  describe('that cannot grant any lock is reported as down, with the cause:', () => {
    test.each<[string, Profile]>([
      ['such as TIME', { notInScripts: { TIME: 'ERR This Redis command is not allowed from script' } }],
      ['hash keys by their {tags}', { slotOf: (key) => slotOf(key.replace('{', '')) }],
      ['as a Redlock node', SHARDED],
    ])('%s', async (cause, profile) => {
      const { url } = (await rent(profile)).network;
      const redlock = { connection: undefined, nodes: [1, 2, 3].map((db) => `${url}/${db}`), nodeTimeout: 10_000 };
      const client = fixture.client(profile === SHARDED ? redlock : { connection: url });
      const message = expect.stringContaining(cause);
      expect(await client.health()).toMatchObject({ status: 'down', problems: [{ reason: 'refusing', message }] });
      await expect(client.acquire('order', { wait: 0 })).rejects.toMatchObject({ retryable: false, message });
    });
  });
});
