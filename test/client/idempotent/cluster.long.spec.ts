import { expect, test } from '@jest/globals';
import { Redis } from 'ioredis';
import type { LockHandle } from 'nestjs-redis-lock/core';
import { partOf, physicalKey } from '../../../libs/redis-lock/src/store/redis/physical-key.js';
import { slotOf } from '../../../libs/redis-lock/src/store/redis/cluster/hash-slots.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { documentedPermissions, makeUser, refusals } from '../../support/servers/acl.js';
import { ClusterFixture } from '../../support/fixtures/cluster-fixture.js';

const KEYS = ['pay', '{a}b', 'a{}b', '}{', '{}', 'a:b', 'x{y', '\\', '中文', '😀', ' ', '__proto__'];

describeWithRedisServer('Idempotent calls in a Cluster', () => {
  const fixture = ClusterFixture.use();

  test.each(KEYS)('store the result of each key in the slot of its lock: %j', async (key) => {
    const name = physicalKey(fixture.prefix, key);
    expect(slotOf(partOf(name, 'answer'))).toBe(slotOf(name));
    const [one, other] = [fixture.client(), fixture.client()];
    let runs = 0;
    const leave = deferred();
    const work = async (): Promise<string> => {
      runs++;
      await leave.promise;
      return `result of ${key}`;
    };
    const calls = [one, other, one].map(async (client) => client.idempotent(key, work, { wait: '30s' }));
    await waitFor(() => runs === 1);
    leave.resolve();
    expect(await Promise.all(calls)).toEqual(calls.map(() => `result of ${key}`));
    expect(await other.idempotent(key, work)).toBe(`result of ${key}`);
    expect(runs).toBe(1);
    expect(await one.isLocked(key)).toBe(false);
  });

  /** Begins to move the slot of a key, and returns a function that finishes the move. */
  async function beginMove(key: string): Promise<() => Promise<void>> {
    const { cluster } = fixture;
    const slot = fixture.slotOf(key);
    const [from, ...masters] = await Promise.all([slot, 0, 16_000].map(async (each) => cluster.masterOf(each)));
    const to = masters.find((master) => master !== from);
    if (!to) throw new Error('There is no other master');
    await cluster.beginMove(slot, to);
    return async () => cluster.finishMove(slot, to);
  }

  test('get their stored result while its slot moves', async () => {
    const client = fixture.client();
    await client.idempotent('paid before', () => 'paid');
    const finishMove = await beginMove('paid before');
    try {
      expect(await client.idempotent('paid before', () => 'again', { wait: 0 })).toBe('paid');
    } finally {
      await finishMove();
    }
  });

  test('store the result of work that ends during a move, even if that outlasts the lease', async () => {
    const client = fixture.client();
    let moved: Promise<void> | undefined;
    const work = async (lock: LockHandle): Promise<string> => {
      const finishMove = await beginMove('paid during');
      const leaseEndsAt = performance.now() + lock.remaining;
      moved = waitFor(() => performance.now() > leaseEndsAt).then(finishMove);
      return 'paid';
    };
    expect(await client.idempotent('paid during', work, { ttl: '3s' })).toBe('paid');
    await moved;
    expect(await client.idempotent('paid during', () => 'again')).toBe('paid');
  });

  test('need no more than the documented rights', async () => {
    const rights = [
      ...documentedPermissions(fixture.prefix),
      '+cluster|slots',
      '+cluster|info',
      '+asking',
      '+readonly',
      '+client|setname',
    ];
    await makeUser(fixture.cluster.nodes, fixture.prefix, rights);
    const redisOptions = { username: fixture.prefix, password: 'secret' };
    const client = fixture.client({ connection: { cluster: fixture.cluster.seeds, options: { redisOptions } } });
    let runs = 0;
    for (let times = 0; times < 2; times++) expect(await client.idempotent('pay', () => ++runs)).toBe(1);
    // Scripts that the servers do not know are sent in full.
    for (const { url } of fixture.cluster.nodes) {
      const redis = new Redis(url);
      await redis.script('FLUSH');
      redis.disconnect();
    }
    expect(await client.idempotent('pay', () => ++runs)).toBe(1);
    expect(await client.idempotent('refund', () => ++runs)).toBe(2);
    expect(await refusals(fixture.cluster.nodes)).toEqual([]);
    expect(fixture.warnings.filter((warning) => /permission/i.test(warning))).toEqual([]);
  });
});
