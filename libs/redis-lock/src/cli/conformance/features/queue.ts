import assert from 'node:assert/strict';
import { UNSEEN } from '../../../store/layout.js';
import type { RawHeld } from '../../../store/redis/scripts/replies.js';
import { COUNTED, LEASE, SHORT_LEASE, UNCOUNTED, type Reply, type TestLock } from '../test-lock.js';
import type { Feature } from '../feature.js';

const WRONG_HOLDER = 'somebody else got the released lock, or nobody: can a script run PUBLISH?';

/** How long a grant waits for confirmation, and the tolerated clock drift over that time, in ms. */
const [CONFIRM_MS, DRIFT] = [3_000, 50];

/** Names the fields of the reply to a member that has queued. */
function placeOf(reply: Reply): { waiters: number; arrival: string; rejoined: number | undefined } {
  const { 3: waiters, 4: arrival = '', 5: rejoined } = reply as RawHeld;
  return { waiters, arrival, rejoined };
}

async function holderOf(lock: TestLock): Promise<string> {
  const [member] = await lock.holder();
  return member;
}

export const queue: Feature = {
  name: 'queue',
  without: 'Waiters are not served in order, and poll with backoff',
  rules: {
    'a released lock goes to whoever has waited longest': async (lock) => {
      const [first, second, third] = [lock.member(), lock.member('b'), lock.member('c')];
      const token = await lock.acquireFree(first);
      for (const member of [second, third]) await lock.queue(member, UNCOUNTED);
      await lock.release(first, token);
      assert.deepEqual(await holderOf(lock), second, WRONG_HOLDER);
      const [status, nextToken, remainingMs, isGrant] = await lock.acquire(second);
      assert.deepEqual([status, isGrant], ['acquired', 1], "the new owner doesn't learn that it has to confirm");
      assert.ok(
        Number(remainingMs) <= CONFIRM_MS && Number(nextToken) > Number(token),
        'the grant has an old token, or no expiry',
      );
      assert.equal(await lock.run('renew', `${second}/${nextToken}`, LEASE), LEASE, "the grant can't be confirmed");
      await lock.release(second, String(nextToken));
      assert.equal(await holderOf(lock), third, WRONG_HOLDER);
    },

    'the release reply grants the lock to the next caller in the same process': async (lock) => {
      const [first, next] = [lock.member(), lock.member()];
      const token = await lock.acquireFree(first);
      const minHoldMs = 0;
      const reply = (await lock.run('release', first, token, minHoldMs, next, LEASE, ...COUNTED)) as Reply;
      const [status, nextStatus, nextToken] = reply;
      assert.deepEqual([status, nextStatus], ['released', 'acquired'], 'it has to ask for the lock once more');
      assert.deepEqual(await lock.holder(), [next, nextToken], 'somebody else has the lock');
    },

    'a member that comes back with its number keeps its place': async (lock) => {
      const [first, second, third] = [lock.member(), lock.member('b'), lock.member('c')];
      await lock.acquireFree(first);
      const { arrival } = placeOf(await lock.queue(second, UNCOUNTED));
      await lock.queue(third, UNCOUNTED);
      await lock.call('ZREM', 'queue', second + UNSEEN);
      const back = placeOf(await lock.acquire(second, LEASE, arrival, UNSEEN));
      assert.deepEqual([back.waiters, back.arrival, back.rejoined], [2, arrival, 1], 'its number has changed');
      assert.deepEqual(
        await lock.call('ZRANGE', 'queue', 0, -1),
        [second + UNSEEN, third + UNSEEN],
        'it moved to the back of the queue',
      );
    },

    'nobody overtakes the queue of a lock whose lease has ended': async (lock) => {
      const waiting = lock.member('b');
      await lock.acquireFree(lock.member(), SHORT_LEASE);
      await lock.queue(waiting, UNCOUNTED);
      await lock.waitUntil(async () => (await lock.call('EXISTS', 'lock')) === 0, 'the lease never ends', SHORT_LEASE);
      const [status] = await lock.acquire(lock.member('c'));
      assert.deepEqual([status, await holderOf(lock)], ['held', waiting], 'a newcomer was first');
    },

    "an unconfirmed grant expires after 3 s, along with its client's queue entries": async (lock) => {
      const [first, dead, next] = [lock.member(), lock.member('dead'), lock.member('c')];
      const token = await lock.acquireFree(first);
      for (const member of [dead, lock.member('dead'), next]) await lock.queue(member, UNCOUNTED);
      const from = performance.now();
      await lock.release(first, token);
      assert.equal(await holderOf(lock), dead, WRONG_HOLDER);
      const isAcquired = async (): Promise<boolean> => {
        const [status] = await lock.acquire(next, LEASE, ...UNCOUNTED);
        return status === 'acquired';
      };
      await lock.waitUntil(isAcquired, 'a dead process keeps the lock', CONFIRM_MS);
      assert.ok(performance.now() - from >= CONFIRM_MS - DRIFT, 'the grant expired too early');
    },
  },
};
