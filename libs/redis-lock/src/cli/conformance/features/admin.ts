import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, UNCOUNTED } from '../test-lock.js';
import type { Feature } from '../feature.js';

export const listing: Feature = {
  name: 'listing',
  without: 'locks.list(), the dashboard and the command line show nothing',
  rules: {
    'SCAN finds a lock by its prefix': async (lock) => {
      await lock.acquireFree(lock.member());
      const found: string[] = [];
      let cursor = '0';
      do {
        const scanned = await lock.connection.call('SCAN', cursor, 'MATCH', `${lock.keys.prefix}:{*}`, 'COUNT', 1_000);
        const [next, names] = scanned as [string, string[]];
        cursor = next;
        found.push(...names);
      } while (cursor !== '0');
      assert.deepEqual([...new Set(found)], [lock.key('lock')], 'it finds something else');
    },

    "a lock's description lists its holder and waiters": async (lock) => {
      const [holder, waiting] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(holder);
      const [, , , , arrival] = await lock.queue(waiting, UNCOUNTED);
      const described = await lock.run('describe');
      const [[found], , , , queued, , waiter] = described as [[unknown[]], 0, 0, '', number, 0, unknown];
      assert.deepEqual(found.toSpliced(2, 1), [holder, token, 1], 'the wrong holder is reported');
      assert.deepEqual([queued, waiter], [1, [`${waiting}!`, arrival, '']], 'the wrong waiter is reported');
      const [again] = (await lock.run('describe-all')) as unknown[][];
      assert.deepEqual(again?.slice(4), [queued, 0, waiter], 'a batch lookup returns a different description');
    },

    "a holder's trace context can be stored and read": async (lock) => {
      await lock.run('keep-trace', '1 00-a-b-01', LEASE);
      assert.equal(await lock.run('read-trace'), '1 00-a-b-01', 'a different trace is returned');
      assert.ok(Number(await lock.call('PTTL', 'trace')) > 0, 'it never expires');
    },
  },
};

export const forcedRelease: Feature = {
  name: 'taking away',
  without: 'locks.forceRelease() and the command "release" fail',
  rules: {
    'a lock is taken from its holder': async (lock) => {
      const holder = lock.member();
      const token = await lock.acquireFree(holder);
      const [, , , taken = []] = (await lock.run('force', '', 'conformance')) as unknown[][];
      assert.deepEqual(taken.slice(0, 2), [holder, token], 'it was taken from somebody else');
      assert.equal(await lock.run('inspect'), null, 'it is still held');
    },

    'permits are taken from one holder': async (lock) => {
      const [first, second] = [lock.member(), lock.member('b')];
      for (const member of [first, second]) await lock.run('share-acquire', member, LEASE, ANY_TIME, 1, 2);
      assert.equal(await lock.run('force', first, 'conformance'), null, 'a semaphore is mistaken for a plain lock');
      const [, , limit, taken = []] = (await lock.run('share-force', first, 'conformance')) as unknown[][];
      assert.deepEqual([limit, taken[0]], ['2', first], 'they were taken from somebody else');
      assert.equal((await lock.holder())[0], second, 'it still has them, or the other holder has lost its own');
    },
  },
};
