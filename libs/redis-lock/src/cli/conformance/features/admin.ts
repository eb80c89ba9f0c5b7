import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, UNSEEN } from '../bench.js';
import type { Feature } from '../feature.js';

export const listing: Feature = {
  name: 'listing',
  without: 'locks.list(), the dashboard and the command line show nothing',
  rules: {
    'SCAN finds a lock by its prefix': async (bench) => {
      await bench.take(bench.member());
      const found: string[] = [];
      let cursor = '0';
      do {
        const scanned = await bench.wire.call('SCAN', cursor, 'MATCH', `${bench.prefix}:{*}`, 'COUNT', 1_000);
        const [next, names] = scanned as [string, string[]];
        cursor = next;
        found.push(...names);
      } while (cursor !== '0');
      assert.deepEqual([...new Set(found)], [bench.key('lock')], 'it finds something else');
    },

    "a lock's description lists its holder and waiters": async (bench) => {
      const [holder, waiting] = [bench.member(), bench.member('b')];
      const token = await bench.take(holder);
      const [, , , , arrival] = await bench.queue(waiting, UNSEEN);
      const described = await bench.run('describe');
      const [[found], , , , queued, waiter] = described as [[unknown[]], 0, 0, '', number, unknown];
      assert.deepEqual(found.toSpliced(2, 1), [holder, token, 1], 'the wrong holder is reported');
      assert.deepEqual([queued, waiter], [1, [`${waiting}!`, arrival, '']], 'the wrong waiter is reported');
      const [again] = (await bench.run('describe-all')) as unknown[][];
      assert.deepEqual(again?.slice(4), [queued, waiter], 'a batch lookup returns a different description');
    },

    "a holder's trace context can be stored and read": async (bench) => {
      await bench.run('keep-trace', '1 00-a-b-01', LEASE);
      assert.equal(await bench.run('read-trace'), '1 00-a-b-01', 'a different trace is returned');
      assert.ok(Number(await bench.call('PTTL', 'trace')) > 0, 'it never expires');
    },
  },
};

export const takingAway: Feature = {
  name: 'taking away',
  without: 'locks.forceRelease() and the command "release" fail',
  rules: {
    'a lock is taken from its holder': async (bench) => {
      const holder = bench.member();
      const token = await bench.take(holder);
      const [, , , taken = []] = (await bench.run('force', '', 'conformance')) as unknown[][];
      assert.deepEqual(taken.slice(0, 2), [holder, token], 'it was taken from somebody else');
      assert.equal(await bench.run('inspect'), null, 'it is still held');
    },

    'permits are taken from one holder': async (bench) => {
      const [first, second] = [bench.member(), bench.member('b')];
      for (const member of [first, second]) await bench.run('share-acquire', member, LEASE, ANY_TIME, 1, 2);
      assert.equal(await bench.run('force', first, 'conformance'), null, 'a semaphore is mistaken for a plain lock');
      const [, , limit, taken = []] = (await bench.run('share-force', first, 'conformance')) as unknown[][];
      assert.deepEqual([limit, taken[0]], ['2', first], 'they were taken from somebody else');
      assert.equal((await bench.holder())[0], second, 'it still has them, or the other holder has lost its own');
    },
  },
};
