import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, SHORT_LEASE, type Reply, type TestLock } from '../test-lock.js';
import type { Feature } from '../feature.js';

/** How many numbers after a token are reserved for hand-overs. */
const RESERVED = 16;

const TOKEN = 1_000_000_000_000_000;

async function propose(lock: TestLock, member: string, token: number, ...waits: readonly string[]): Promise<unknown> {
  return lock.run('redlock/acquire', member, token, LEASE, ANY_TIME, ...waits);
}

export const redlockServer: Feature = {
  name: 'Redlock node',
  without: 'The server can\'t be one of the "nodes"',
  only: 'alone',
  rules: {
    'a node grants a free lock under the proposed token': async (lock) => {
      const [owner, other] = [lock.member(), lock.member('b')];
      const highest = Number(await lock.call('GET', 'fence'));
      assert.equal(await propose(lock, owner, TOKEN), highest, "the reply isn't the highest number so far");
      assert.equal(Number(await lock.call('GET', 'fence')), TOKEN + RESERVED, 'the token is not remembered');
      const own = [`own`, String(TOKEN), String(TOKEN + RESERVED), 1];
      assert.deepEqual(await propose(lock, owner, TOKEN + 50), own, 'asking twice gives two tokens');
      const [status, field] = (await propose(lock, other, TOKEN + 100)) as Reply;
      assert.deepEqual([status, field], ['held', `${owner}/${TOKEN}`], 'two members own one lock');
      const inspected = (await lock.run('redlock/inspect')) as Reply;
      assert.deepEqual(inspected.slice(0, 2), ['held', `${owner}/${TOKEN}`], 'another owner is named');
    },

    'a node marks a token that it does not accept, until it is agreed on': async (lock) => {
      const owner = lock.member();
      await lock.call('SET', 'fence', TOKEN + 100, 'PX', LEASE);
      assert.equal(await propose(lock, owner, TOKEN), TOKEN + 100, "the reply isn't the highest number so far");
      assert.equal(((await propose(lock, owner, TOKEN)) as Reply)[3], 0, 'an old token counts as accepted');
      assert.ok(Number(await lock.run('redlock/token', owner, TOKEN + 200)) > 0, 'the owner has lost its lock');
      assert.equal(await lock.run('redlock/token', owner, TOKEN, TOKEN + 100), -1, 'a delayed write lowers the token');
      const agreed = ['own', String(TOKEN + 200), String(TOKEN + 200 + RESERVED), 1];
      assert.deepEqual(await propose(lock, owner, TOKEN), agreed, 'the token that was agreed on is forgotten');
      assert.ok(Number(await lock.run('redlock/token', owner, TOKEN, TOKEN + 200)) > 0, "an attempt's own token stays");
    },

    'only the owner renews and releases on a node': async (lock) => {
      const owner = lock.member();
      await propose(lock, owner, TOKEN);
      assert.equal(await lock.run('redlock/renew', `${owner}/${TOKEN}`, 2 * LEASE), 2 * LEASE, 'it is not extended');
      const batched = await lock.run('redlock/batch', 'renew', 1, 2, 3 * LEASE, `${owner}/${TOKEN}`);
      assert.deepEqual(batched, [3 * LEASE], 'a batch does not extend the lease');
      assert.ok(
        Number(await lock.run('redlock/renew', `${owner}/${TOKEN}`, SHORT_LEASE)) > LEASE,
        'the lease was shortened',
      );
      assert.equal(await lock.run('redlock/renew', `b#1/${TOKEN}`, LEASE), -1, 'somebody else renews the lock');
      assert.equal(await lock.run('redlock/release', 'b#1', TOKEN, 0), 0, 'somebody else releases the lock');
      assert.equal(await lock.run('redlock/release', owner, TOKEN, 0), 1, 'the owner has lost its lock');
    },

    'a failed attempt is undone, and a lock can be taken away': async (lock) => {
      const owner = lock.member();
      await propose(lock, owner, TOKEN);
      assert.equal(await lock.run('redlock/undo', `${owner}/${TOKEN}`), 1, 'nothing is undone');
      await propose(lock, owner, TOKEN + 100);
      const [, , , taken = []] = (await lock.run('redlock/force', '')) as unknown[][];
      assert.deepEqual(taken.slice(0, 2), [owner, String(TOKEN + 100)], 'it was taken from somebody else');
      assert.equal(await lock.run('redlock/inspect'), null, 'it is still held');
    },
  },
};

export const redlockMessages: Feature = {
  name: 'Redlock hints',
  without: 'Redlock waiters are not notified, so they poll with backoff',
  only: 'alone',
  rules: {
    'a release wakes whoever has waited longest': async (lock) => {
      const received = await lock.subscribeToInbox('b');
      const [owner, waiting] = [lock.member(), lock.member('b')];
      await propose(lock, owner, TOKEN);
      await propose(lock, waiting, TOKEN + 100, '1');
      await lock.run('redlock/release', owner, TOKEN, 0);
      await lock.waitUntil(() => received.length > 0, 'no message arrives');
      assert.deepEqual(received, [`0 ${waiting} ${lock.key('lock')}`], 'the message is about something else');
    },
  },
};
