import { afterEach, expect, jest, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeBothWays } from './support/versions.js';

const KEYS = ['order:7', '{user:7}:cart', 'a}b', '{}{a', 'back\\slash', 'two words', '订单:é🔒', 'A#1/2*3!%'];

/** What a holder takes, and what a caller that has to wait for it asks for. */
const CONFLICTS: [kind: string, held: LockOptions, wanted: LockOptions][] = [
  ['a lock', {}, {}],
  ['permits', { permits: 3, take: 2 }, { permits: 3, take: 2 }],
  ['a read lock', { mode: 'read' }, { mode: 'write' }],
  ['a write lock', { mode: 'write' }, { mode: 'read' }],
];

/** Only short timers fire from now on, so no client polls or renews, and only a message can tell it anything. */
function stopPolling(): void {
  const real = setTimeout;
  jest
    .spyOn(globalThis, 'setTimeout')
    .mockImplementation((callback, ms = 0, ...args) =>
      ms < 200 ? real(callback, ms, ...args) : real(() => {}, ms).unref(),
    );
}

afterEach(() => void jest.restoreAllMocks());

for (const topology of ['one Redis', 'a Cluster', 'Redlock'] as const) {
  // Redlock has no shares, and promises no order.
  const isRedlock = topology === 'Redlock';
  const conflicts = isRedlock ? CONFLICTS.slice(0, 1) : CONFLICTS;

  describeWithRedisServer(`Locks on ${topology}:`, () => {
    describeBothWays(topology, ({ first, second, servers, queued }) => {
      test.each([{}, { prefix: 'my-app:v1.locks' }])('any key is exclusive, with %j', async (options) => {
        const [holder, other] = [first.client(options), second.client(options)];
        for (const key of KEYS) {
          const lock = await holder.acquire(key);
          await expect(other.acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY', key });
          expect(await lock.release()).toBe('released');
          expect((await other.acquire(key)).fencingToken).toBeGreaterThan(lock.fencingToken);
        }
      });

      test('locks that are taken and released together exclude the other version, and pass to it', async () => {
        const held = await Promise.all(KEYS.map((key) => first.locks.acquire(key)));
        expect(await Promise.all(KEYS.map((key) => second.locks.tryAcquire(key)))).toEqual(KEYS.map(() => null));
        const grown = held.map(({ key, fencingToken }) =>
          second.locks.run(key, (lock) => lock.fencingToken > fencingToken),
        );
        expect(await Promise.all(held.map((lock) => lock.release()))).toEqual(KEYS.map(() => 'released'));
        expect(await Promise.all(grown)).toEqual(KEYS.map(() => true));
      });

      test('tokens keep growing after hand-overs while the counter is ahead of the clock', async () => {
        const token = (locks: LockClient): Promise<number> => locks.run('key', (lock) => lock.fencingToken);
        const ahead = (await token(first.locks)) + 3_600_000_000;
        for (const redis of servers) {
          const [, counters] = await redis.scan(0, 'COUNT', 1_000, 'TYPE', 'string');
          for (const counter of counters) await redis.set(counter, ahead);
        }
        const tokens = await Promise.all(Array.from({ length: 17 }, () => token(first.locks)));
        expect(Math.min(...tokens)).toBeGreaterThan(ahead);
        expect(await token(second.locks)).toBeGreaterThan(Math.max(...tokens));
      });

      if (isRedlock) {
        test('a lock whose token took a second round excludes the other version, and passes to it', async () => {
          const monitors = await Promise.all(servers.map(async (redis) => redis.monitor()));
          const written = new Set<number>();
          // Of the scripts with three keys, only the one that writes a token has fewer than four arguments.
          for (const monitor of monitors) {
            monitor.on('monitor', (_: string, [command = '', , keys, , , , , token, ...rest]: string[]) => {
              if (/^eval/i.test(command) && keys === '3' && rest.length < 2) written.add(Number(token));
            });
          }
          const raiseCounters = async (token: number): Promise<void> => {
            for (const redis of servers) await redis.set('lock:fence', token + 3_600_000_000);
          };
          try {
            await raiseCounters(Date.now() * 1_000);
            const lock = await first.locks.acquire('key');
            expect(await second.locks.tryAcquire('key')).toBeNull();
            await raiseCounters(lock.fencingToken);
            await lock.extend();
            expect(await lock.release()).toBe('released');
            const next = await second.locks.acquire('key');
            expect(next.fencingToken).toBeGreaterThan(lock.fencingToken + 3_600_000_000);
            expect(await first.locks.tryAcquire('key')).toBeNull();
            expect(await next.release()).toBe('released');
            await waitFor(() => written.has(lock.fencingToken) && written.has(next.fencingToken));
          } finally {
            for (const monitor of monitors) monitor.disconnect();
          }
        });
      }

      test.each(conflicts)('releasing %s wakes the waiter with a message', async (_, held, wanted) => {
        const waiter = second.client({ backoff: { initial: '1s', max: '1s' } });
        stopPolling();
        // In the first round the waiter also asks because it has just subscribed.
        for (const key of ['subscribing', '{user:7}: subscribed']) {
          const lock = await first.locks.acquire(key, held);
          let granted: LockHandle | undefined;
          waiter.acquire(key, wanted).then(
            (handle) => (granted = handle),
            () => {},
          );
          await queued(key);
          expect(granted).toBeUndefined();
          await lock.release();
          const next = await waitFor(() => granted, { what: 'the waiter is woken' });
          expect(next.fencingToken).toBeGreaterThan(lock.fencingToken);
          await next.extend();
          expect(await first.locks.tryAcquire(key, held)).toBeNull();
          expect(await next.release()).toBe('released');
        }
      });

      test.each(conflicts)('minHold of %s outlasts the release', async (_, held, wanted) => {
        const lock = await first.locks.acquire('key', { ...held, minHold: '1m' });
        expect(await lock.release()).toBe('kept');
        await expect(second.locks.acquire('key', { ...wanted, wait: 0 })).rejects.toMatchObject({
          code: 'LOCK_BUSY',
          ...(!isRedlock && { holder: { holder: 'minHold' } }),
        });
      });

      test('several keys are taken together or not at all', async () => {
        const lock = await first.locks.acquire(['c', 'b']);
        expect(await second.locks.tryAcquire(['a', 'b'])).toBeNull();
        expect(await first.locks.run('a', () => 'free')).toBe('free');
        await lock.release();
        expect(await second.locks.run(['b', 'c'], () => 'free')).toBe('free');
      });

      // Replies keep the order of the commands only on one connection.
      if (topology === 'one Redis') {
        test('several keys are taken in the same order, so that nobody deadlocks', async () => {
          const order = async (locks: LockClient, keys: string[]): Promise<string[]> => {
            const acquired: string[] = [];
            locks.events.on('acquired', ({ key }) => acquired.push(key));
            return locks.run(keys, () => acquired);
          };
          expect(await order(first.locks, KEYS)).toEqual(KEYS.toSorted());
          expect(await order(second.locks, KEYS.toReversed())).toEqual(KEYS.toSorted());
        });
      }

      test.each(conflicts)('%s can be listed, inspected and force-released', async (_, held, wanted) => {
        const key = '{user:7}:cart';
        const lock = await first.locks.acquire(key, held);
        const holders = [{ token: lock.fencingToken, pid: process.pid }];
        expect(await second.locks.inspect(key)).toMatchObject({ holders });
        expect((await second.locks.list()).locks).toMatchObject([{ key, holders }]);
        expect(await second.locks.forceRelease(key)).toMatchObject({ released: holders });
        await second.locks.acquire(key, wanted);
        await expect(lock.extend()).rejects.toMatchObject({ code: 'LOCK_LOST' });
      });

      test('a holder and a waiter are notified of a forced release', async () => {
        const lock = await first.locks.acquire('key');
        // On Redlock, the waiter's attempts briefly hold any server that this lock lacks. It would be forced as a holder.
        const own = await waitFor(async () => {
          const held = await second.locks.acquire('other');
          if (!isRedlock) return held;
          const found = await Promise.all(servers.map(async (redis) => redis.exists('lock:{other}')));
          if (found.every(Boolean)) return held;
          await held.release();
          return undefined;
        });
        const waiting = first.locks.acquire('other').catch((error: unknown) => error);
        await queued('other');
        await second.locks.forceRelease('key', { by: 'the operator' });
        expect(await waitFor(() => lock.lost)).toMatchObject({ reason: 'forced', by: 'the operator' });
        const [waiter] = (await second.locks.inspect('other')).waiters;
        await second.locks.forceRelease('other', { member: waiter!.member });
        expect(await waiting).toMatchObject({ code: 'LOCK_BUSY' });
        expect(own.held).toBe(true);
      });

      if (isRedlock) return;

      test.each<LockOptions>([{}, { permits: 1 }])('fair callers are served in order, with %j', async (options) => {
        const lock = await first.locks.acquire('key', options);
        const served: number[] = [];
        const calls: Promise<unknown>[] = [];
        for (const [place, { locks }] of [second, first, first, second, first].entries()) {
          calls.push(locks.run('key', () => served.push(place), { ...options, fair: true }).catch(() => {}));
          await queued('key', place + 1);
        }
        await lock.release();
        await Promise.all(calls);
        expect(served).toEqual([0, 1, 2, 3, 4]);
      });

      test('permits are counted together', async () => {
        const [one, other] = [
          first.locks.semaphore('key', { permits: 4 }),
          second.locks.semaphore('key', { permits: 4 }),
        ];
        await one.acquire({ take: 2 });
        const lock = await other.acquire({ take: 2 });
        expect(await one.tryAcquire()).toBeNull();
        await lock.release();
        expect(await other.inspect()).toMatchObject({ available: 2, holders: [{ permits: 2 }] });
        expect(await one.tryAcquire({ take: 2 })).not.toBeNull();
      });

      test('inspect shows the size of a semaphore', async () => {
        await first.locks.acquire('key', { permits: 4 });
        expect(await second.locks.inspect('key')).toMatchObject({ kind: 'semaphore', permits: 4 });
      });

      test('a writer that downgrades lets a waiting reader in', async () => {
        const writer = await first.locks.readWrite('key').write.acquire();
        await Promise.all([second.locks.readWrite('key').read.acquire(), queued('key').then(() => writer.downgrade())]);
        expect(await second.locks.readWrite('key').inspect()).toMatchObject({ readers: [{}, {}], writer: undefined });
      });
    });
  });
}
