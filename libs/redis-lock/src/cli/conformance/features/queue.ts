import assert from 'node:assert/strict';
import { LEASE, SHORT, UNSEEN, type Answer } from '../bench.js';
import type { Feature } from '../feature.js';

const NOBODY = 'somebody else got the released lock, or nobody: can a script run PUBLISH?';

/** How long a grant waits to be confirmed, in ms, and how much two clocks may differ over that time. */
const [CONFIRM, DRIFT] = [3_000, 50];

export const queue: Feature = {
  name: 'queue',
  without: 'Waiters are not served in order, and poll with backoff',
  rules: {
    'a released lock goes to whoever has waited longest': async (bench) => {
      const [first, second, third] = [bench.member(), bench.member('b'), bench.member('c')];
      const token = await bench.take(first);
      for (const member of [second, third]) await bench.queue(member, UNSEEN);
      await bench.release(first, token);
      assert.deepEqual((await bench.holder())[0], second, NOBODY);
      const [status, next, left, isGrant] = await bench.acquire(second);
      assert.deepEqual([status, isGrant], ['acquired', 1], "the new owner doesn't learn that it has to confirm");
      assert.ok(Number(left) <= CONFIRM && Number(next) > Number(token), 'the grant has an old token, or no expiry');
      assert.equal(await bench.run('renew', `${second}/${next}`, LEASE), LEASE, "the grant can't be confirmed");
      await bench.release(second, String(next));
      assert.equal((await bench.holder())[0], third, NOBODY);
    },

    'the release reply grants the lock to the next caller in the same process': async (bench) => {
      const [first, next] = [bench.member(), bench.member()];
      const token = await bench.take(first);
      const answer = (await bench.run('release', first, token, 0, next, LEASE, '0', '')) as Answer;
      assert.deepEqual(answer.slice(0, 2), ['released', 'acquired'], 'it has to ask for the lock once more');
      assert.deepEqual(await bench.holder(), [next, answer[2]], 'somebody else has the lock');
    },

    'a member that comes back with its number keeps its place': async (bench) => {
      const [first, second, third] = [bench.member(), bench.member('b'), bench.member('c')];
      await bench.take(first);
      const [, , , , arrival = ''] = await bench.queue(second, UNSEEN);
      await bench.queue(third, UNSEEN);
      await bench.call('ZREM', 'queue', `${second}!`);
      const back = await bench.acquire(second, LEASE, String(arrival), '!');
      assert.deepEqual(back.slice(3, 6), [2, arrival, 1], 'its number has changed');
      assert.deepEqual(
        await bench.call('ZRANGE', 'queue', 0, -1),
        [`${second}!`, `${third}!`],
        'it moved to the back of the queue',
      );
    },

    'nobody overtakes the queue of a lock whose lease has ended': async (bench) => {
      const waiting = bench.member('b');
      await bench.take(bench.member(), SHORT);
      await bench.queue(waiting, UNSEEN);
      await bench.until(async () => (await bench.call('EXISTS', 'lock')) === 0, 'the lease never ends', SHORT);
      const [status] = await bench.acquire(bench.member('c'));
      assert.deepEqual([status, (await bench.holder())[0]], ['held', waiting], 'a newcomer was first');
    },

    "an unconfirmed grant expires after 3 s, along with its client's queue entries": async (bench) => {
      const [first, dead, next] = [bench.member(), bench.member('dead'), bench.member('c')];
      const token = await bench.take(first);
      for (const member of [dead, bench.member('dead'), next]) await bench.queue(member, UNSEEN);
      const from = performance.now();
      await bench.release(first, token);
      assert.equal((await bench.holder())[0], dead, NOBODY);
      const asks = async (): Promise<boolean> => (await bench.acquire(next, LEASE, ...UNSEEN))[0] === 'acquired';
      await bench.until(asks, 'a dead process keeps the lock', CONFIRM);
      assert.ok(performance.now() - from >= CONFIRM - DRIFT, 'the grant expired too early');
    },
  },
};
