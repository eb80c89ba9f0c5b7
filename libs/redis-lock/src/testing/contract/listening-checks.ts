import assert from 'node:assert/strict';
import { expectAcquired, expectFullLease, LEASE, SHORT } from './store-harness.js';
import type { Checks } from './checks.js';

/**
 * What a store that sees who is listening does with members that aren't. Each check gets a client whose inbox is open.
 */
export const listeningChecks: Checks = {
  'passes over members whose client does not listen': async (bench, client) => {
    const [never, closed] = [bench.closedClient(), await bench.client()];
    await closed.inbox.close();
    expectAcquired(await bench.acquire('a#1'));
    await bench.enqueue(never.member());
    await bench.enqueue(closed.member());
    const [member, second] = [client.member(), client.member()];
    await bench.enqueue(member);
    await bench.enqueue(second);
    await bench.free('a#1');
    const state = await bench.holder();
    assert.equal(state.holder, member);
    assert.equal(state.queued, 1);
    assert.equal((await client.waitForGrant()).token, state.token);
  },

  'frees the key when nobody in the queue listens': async (bench) => {
    expectAcquired(await bench.acquire('a#1'));
    await bench.enqueue(bench.closedClient().member());
    await bench.free('a#1');
    assert.ok(await bench.isFree());
    expectAcquired(await bench.acquire('b#1'));
    assert.equal((await bench.holder()).queued, 0);
  },

  'gives a free key to who asks once when nobody in the queue listens': async (bench) => {
    expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    await bench.enqueue(bench.closedClient().member());
    await bench.untilFree();
    expectFullLease(await bench.acquire('b#1'));
    assert.equal((await bench.holder()).queued, 0);
  },

  'gives a successor the key when nobody before it listens': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1'));
    await bench.enqueue(bench.closedClient().member());
    expectFullLease((await bench.release('a#1', { successor: { member: client.member(), leaseMs: LEASE } })).successor);
    assert.equal((await bench.holder()).queued, 0);
  },
};
