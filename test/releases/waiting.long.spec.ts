import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test } from '@jest/globals';
import type { LockHandle } from 'nestjs-redis-lock';
import { Network } from '../../testkit/network/network.ts';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { leftOf } from '../support/time/wait-for.js';
import { describeBothWays } from './support/versions.js';

// Tokens are the server's time in µs; its clock for expiry may be some ms behind that.
describeWithRedisServer('Waiting for the other version:', () => {
  describeBothWays('one Redis', ({ first, second, servers, queued }) => {
    afterEach(async () => {
      const left = await leftOf(async () => servers[0]!.keys('lock:{*'));
      if (left.length > 0) throw new Error(`Left behind: ${left.join(', ')}`);
    });

    test('a rejected caller learns who holds the lock', async () => {
      await using lock = await first.locks.acquire('key');
      const [hold = ''] = await servers[0]!.hkeys('lock:{key}');
      const holder = hold.replace(`/${lock.fencingToken}`, '');
      expect(await second.locks.isLocked('key')).toBe(true);
      await expect(second.locks.acquire('key', { wait: 0 })).rejects.toMatchObject({ holder: { holder } });
    });

    test('a former holder neither renews nor releases the lock of its successor', async () => {
      const [renewed, released] = [await first.locks.acquire('a'), await first.locks.acquire('b')];
      await servers[0]!.del('lock:{a}', 'lock:{b}');
      const lock = await second.locks.acquire(['a', 'b']);
      await expect(renewed.extend()).rejects.toMatchObject({ code: 'LOCK_LOST' });
      expect(await released.release()).toBe('lost');
      expect(await lock.extend('5m')).toBeGreaterThan(240_000);
      expect(await lock.release()).toBe('released');
    });

    test('a waiter that leaves the queue is skipped', async () => {
      const lock = await first.locks.acquire('key');
      const leaving = new AbortController();
      const left = second.locks.acquire('key', { signal: leaving.signal }).catch((error: unknown) => error);
      await queued('key');
      const waiting = first.client().acquire('key');
      await queued('key', 2);
      const [, next] = await servers[0]!.zrange('lock:{key}:queue', 0, -1);
      leaving.abort();
      expect(await left).toMatchObject({ code: 'LOCK_ABORTED' });
      await queued('key');
      await lock.release();
      const holds = await servers[0]!.hkeys('lock:{key}');
      await using granted = await waiting;
      expect(holds).toContain(`${next}/${granted.fencingToken}`);
    });

    test('many callers of both versions are served one at a time, with growing tokens', async () => {
      const tokens: number[] = [];
      let [inside, overlaps] = [0, 0];
      const work = async ({ fencingToken }: { fencingToken: number }): Promise<void> => {
        if (++inside > 1) overlaps++;
        tokens.push(fencingToken);
        await sleep(1);
        inside--;
      };
      const clients = [first.locks, second.locks, first.client(), second.client()];
      await Promise.all(clients.flatMap((locks) => Array.from({ length: 40 }, () => locks.run('key', work))));
      expect([tokens.length, overlaps]).toEqual([160, 0]);
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    });

    test('permits are counted and granted rightly after the members hash has expired', async () => {
      const [one, other] = [
        first.locks.semaphore('key', { permits: 4 }),
        second.locks.semaphore('key', { permits: 4 }),
      ];
      const expire = async () => expect(await servers[0]!.del('lock:{key}:members')).toBe(1);
      const [two, single] = [await one.acquire({ take: 2 }), await other.acquire()];
      await expire();
      expect(await other.tryAcquire({ take: 2 })).toBeNull();
      const last = await one.acquire();
      await expire();
      const waiting = one.acquire({ take: 3 });
      await queued('key');
      expect(await single.release()).toBe('released');
      expect(await other.inspect()).toMatchObject({ available: 1, queued: 1 });
      expect(await two.release()).toBe('released');
      const three = await waiting;
      await expire();
      expect(await other.tryAcquire()).toBeNull();
      expect([await last.release(), await three.release()]).toEqual(['released', 'released']);
      expect(await (await other.acquire({ take: 4, wait: 0 })).release()).toBe('released');
    });

    test('the lock passes on when its lease expires', async () => {
      const lock = await first.locks.acquire('key', { ttl: '1s', renew: false });
      await using next = await second.locks.acquire('key');
      expect(next.fencingToken - lock.fencingToken).toBeGreaterThanOrEqual(950_000);
      expect(await lock.release()).toBe('lost');
    });

    test('the lock passes on when minHold ends', async () => {
      const lock = await first.locks.acquire('key', { minHold: '1s' });
      await lock.release();
      await using next = await second.locks.acquire('key');
      expect(next.fencingToken - lock.fencingToken).toBeGreaterThanOrEqual(950_000);
    });

    test('an unconfirmed grant expires after 3 s, and the other waiters of its process are dropped from the queue', async () => {
      const network = await Network.to(Number(servers[0]!.options.port));
      const silent = first.client({ connection: network.url });
      try {
        const lock = await second.locks.acquire('key');
        const work = (held: LockHandle): Promise<number> => held.extend().then(() => held.fencingToken);
        const calls = Promise.all([1, 2].map(() => silent.run('key', work, { fair: true })));
        await queued('key', 2);
        const waiting = second.client().acquire('key');
        await queued('key', 3);
        network.hold('commands');
        const messages = network.passed('messages');
        await lock.release();
        const granted = Number(/\/(\d+)/.exec(String(await servers[0]!.hkeys('lock:{key}')))?.[1]);
        const next = await waiting;
        expect(next.fencingToken - granted).toBeGreaterThanOrEqual(2_990_000);
        expect(network.passed('messages') - messages).toBe(1);
        // The late confirmation fails, and that caller queues again.
        network.release('commands');
        expect(await silent.isLocked('key')).toBe(true);
        expect(await next.release()).toBe('released');
        expect(Math.min(...(await calls))).toBeGreaterThan(next.fencingToken);
      } finally {
        await silent.close();
        network.close();
      }
    });
  });
});
