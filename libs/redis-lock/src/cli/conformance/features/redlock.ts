import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, SHORT, type Answer, type Bench } from '../bench.js';
import type { Feature } from '../feature.js';

/** How many numbers after a token are reserved for hand-overs. */
const RESERVED = 16;

const AT = 1_000_000_000_000_000;

async function propose(bench: Bench, member: string, token: number, ...waits: readonly string[]): Promise<unknown> {
  return bench.run('redlock/acquire', member, token, LEASE, ANY_TIME, ...waits);
}

export const redlockNode: Feature = {
  name: 'Redlock node',
  without: 'The server can\'t be one of the "nodes"',
  only: 'alone',
  rules: {
    'a node grants a free lock under the proposed token': async (bench) => {
      const [owner, other] = [bench.member(), bench.member('b')];
      const known = Number(await bench.call('GET', 'fence'));
      assert.equal(await propose(bench, owner, AT), known, "the reply isn't the highest number so far");
      assert.equal(Number(await bench.call('GET', 'fence')), AT + RESERVED, 'the token is not remembered');
      const own = [`own`, String(AT), String(AT + RESERVED), 1];
      assert.deepEqual(await propose(bench, owner, AT + 50), own, 'asking twice gives two tokens');
      const [status, field] = (await propose(bench, other, AT + 100)) as Answer;
      assert.deepEqual([status, field], ['held', `${owner}/${AT}`], 'two members own one lock');
      const seen = (await bench.run('redlock/inspect')) as Answer;
      assert.deepEqual(seen.slice(0, 2), ['held', `${owner}/${AT}`], 'another owner is named');
    },

    'a node marks a token that it does not accept, until it is agreed on': async (bench) => {
      const owner = bench.member();
      await bench.call('SET', 'fence', AT + 100, 'PX', LEASE);
      assert.equal(await propose(bench, owner, AT), AT + 100, "the reply isn't the highest number so far");
      assert.equal(((await propose(bench, owner, AT)) as Answer)[3], 0, 'an old token counts as accepted');
      assert.ok(Number(await bench.run('redlock/token', owner, AT + 200)) > 0, 'the owner has lost its lock');
      const agreed = ['own', String(AT + 200), String(AT + 200 + RESERVED), 1];
      assert.deepEqual(await propose(bench, owner, AT), agreed, 'the token that was agreed on is forgotten');
    },

    'only the owner renews and releases on a node': async (bench) => {
      const owner = bench.member();
      await propose(bench, owner, AT);
      assert.equal(await bench.run('redlock/renew', `${owner}/${AT}`, 2 * LEASE), 2 * LEASE, 'it is not extended');
      const batched = await bench.run('redlock/batch', 'renew', 1, 2, 3 * LEASE, `${owner}/${AT}`);
      assert.deepEqual(batched, [3 * LEASE], 'a batch does not extend the lease');
      assert.ok(Number(await bench.run('redlock/renew', `${owner}/${AT}`, SHORT)) > LEASE, 'the lease was shortened');
      assert.equal(await bench.run('redlock/renew', `b#1/${AT}`, LEASE), -1, 'somebody else renews the lock');
      assert.equal(await bench.run('redlock/release', 'b#1', AT, 0), 0, 'somebody else releases the lock');
      assert.equal(await bench.run('redlock/release', owner, AT, 0), 1, 'the owner has lost its lock');
    },

    'a failed attempt is undone, and a lock can be taken away': async (bench) => {
      const owner = bench.member();
      await propose(bench, owner, AT);
      assert.equal(await bench.run('redlock/undo', `${owner}/${AT}`), 1, 'nothing is undone');
      await propose(bench, owner, AT + 100);
      const [, , , taken = []] = (await bench.run('redlock/force', '')) as unknown[][];
      assert.deepEqual(taken.slice(0, 2), [owner, String(AT + 100)], 'it was taken from somebody else');
      assert.equal(await bench.run('redlock/inspect'), null, 'it is still held');
    },
  },
};

export const redlockMessages: Feature = {
  name: 'Redlock hints',
  without: 'Redlock waiters are not notified, so they poll with backoff',
  only: 'alone',
  rules: {
    'a release wakes whoever has waited longest': async (bench) => {
      const heard = await bench.listen('b');
      const [owner, waiting] = [bench.member(), bench.member('b')];
      await propose(bench, owner, AT);
      await propose(bench, waiting, AT + 100, '1');
      await bench.run('redlock/release', owner, AT, 0);
      await bench.until(() => heard.length > 0, 'no message arrives');
      assert.deepEqual(heard, [`0 ${waiting} ${bench.key('lock')}`], 'the message is about something else');
    },
  },
};
