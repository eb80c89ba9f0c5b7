import assert from 'node:assert/strict';
import { LEASE, SHORT_LEASE, UNCOUNTED, type Reply } from '../test-lock.js';
import type { Feature } from '../feature.js';

const WRONG_HOLDER = 'somebody else got the released lock, or nobody: can a script run PUBLISH?';

/** How long a grant waits for confirmation, and the tolerated clock drift over that time, in ms. */
const [CONFIRM_MS, DRIFT] = [3_000, 50];

export const queue: Feature = {
  name: 'queue',
  without: 'Waiters are not served in order, and poll with backoff',
  rules: {
    'a released lock goes to whoever has waited longest': async (lock) => {
      const [first, second, third] = [lock.member(), lock.member('b'), lock.member('c')];
      const token = await lock.acquireFree(first);
      for (const member of [second, third]) await lock.queue(member, UNCOUNTED);
      await lock.release(first, token);
      assert.deepEqual((await lock.holder())[0], second, WRONG_HOLDER);
      const [status, next, left, isGrant] = await lock.acquire(second);
      assert.deepEqual([status, isGrant], ['acquired', 1], "the new owner doesn't learn that it has to confirm");
      assert.ok(Number(left) <= CONFIRM_MS && Number(next) > Number(token), 'the grant has an old token, or no expiry');
      assert.equal(await lock.run('renew', `${second}/${next}`, LEASE), LEASE, "the grant can't be confirmed");
      await lock.release(second, String(next));
      assert.equal((await lock.holder())[0], third, WRONG_HOLDER);
    },

    'the release reply grants the lock to the next caller in the same process': async (lock) => {
      const [first, next] = [lock.member(), lock.member()];
      const token = await lock.acquireFree(first);
      const reply = (await lock.run('release', first, token, 0, next, LEASE, '0', '')) as Reply;
      assert.deepEqual(reply.slice(0, 2), ['released', 'acquired'], 'it has to ask for the lock once more');
      assert.deepEqual(await lock.holder(), [next, reply[2]], 'somebody else has the lock');
    },

    'a member that comes back with its number keeps its place': async (lock) => {
      const [first, second, third] = [lock.member(), lock.member('b'), lock.member('c')];
      await lock.acquireFree(first);
      const [, , , , arrival = ''] = await lock.queue(second, UNCOUNTED);
      await lock.queue(third, UNCOUNTED);
      await lock.call('ZREM', 'queue', `${second}!`);
      const back = await lock.acquire(second, LEASE, String(arrival), '!');
      assert.deepEqual(back.slice(3, 6), [2, arrival, 1], 'its number has changed');
      assert.deepEqual(
        await lock.call('ZRANGE', 'queue', 0, -1),
        [`${second}!`, `${third}!`],
        'it moved to the back of the queue',
      );
    },

    'nobody overtakes the queue of a lock whose lease has ended': async (lock) => {
      const waiting = lock.member('b');
      await lock.acquireFree(lock.member(), SHORT_LEASE);
      await lock.queue(waiting, UNCOUNTED);
      await lock.waitUntil(async () => (await lock.call('EXISTS', 'lock')) === 0, 'the lease never ends', SHORT_LEASE);
      const [status] = await lock.acquire(lock.member('c'));
      assert.deepEqual([status, (await lock.holder())[0]], ['held', waiting], 'a newcomer was first');
    },

    "an unconfirmed grant expires after 3 s, along with its client's queue entries": async (lock) => {
      const [first, dead, next] = [lock.member(), lock.member('dead'), lock.member('c')];
      const token = await lock.acquireFree(first);
      for (const member of [dead, lock.member('dead'), next]) await lock.queue(member, UNCOUNTED);
      const from = performance.now();
      await lock.release(first, token);
      assert.equal((await lock.holder())[0], dead, WRONG_HOLDER);
      const isAcquired = async (): Promise<boolean> =>
        (await lock.acquire(next, LEASE, ...UNCOUNTED))[0] === 'acquired';
      await lock.waitUntil(isAcquired, 'a dead process keeps the lock', CONFIRM_MS);
      assert.ok(performance.now() - from >= CONFIRM_MS - DRIFT, 'the grant expired too early');
    },
  },
};
