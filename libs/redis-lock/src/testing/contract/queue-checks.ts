import assert from 'node:assert/strict';
import { RESERVED_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectFullLease, expectHeld, SHORT } from './store-harness.js';
import type { Checks } from './checks.js';
import { until } from './polling.js';

/** Who waits, and in which place. Each check gets a client whose inbox is open. */
export const queueChecks: Checks = {
  'opens an inbox when it is told to, and says so each time': async (bench) => {
    const client = bench.closedClient();
    expectAcquired(await bench.acquire('a#1'));
    const member = client.member();
    const { listening } = (await bench.enqueue(member)).place;
    assert.notEqual(listening, true, 'it is closed at first');
    await client.expectGrantCount(0);
    assert.equal(client.opened, 0);
    for (let times = 1; times <= 2; times++) {
      assert.ok(await client.open());
      assert.notEqual((await bench.enqueue(member)).place.listening, false);
    }
    await client.inbox.close();
    await until('it is closed again', async () => (await bench.enqueue(member)).place.listening === listening);
  },

  'queues who asks to wait behind the holder, under arrival numbers that grow': async (bench, client) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    const first = await bench.enqueue(client.member());
    assert.equal(first.holder, 'a#1');
    assert.equal(first.token, token);
    assert.equal(first.queued, 1);
    assert.equal(first.place.rejoined, false);
    assert.ok(Number.isSafeInteger(first.place.arrival) && first.place.arrival > token + RESERVED_TOKENS);
    const second = await bench.enqueue(client.member());
    assert.equal(second.queued, 2);
    assert.ok(second.place.arrival > first.place.arrival);
    const passing = expectHeld(await bench.acquire('b#1'));
    assert.equal(passing.place, undefined, 'one attempt has no place');
    assert.equal(passing.queued, 2);
    assert.equal((await bench.holder()).queued, 2, 'nor does it leave one behind');
    assert.ok(
      expectAcquired(await bench.withNewKey().acquire('a#1')).token > second.place.arrival,
      'one counter for both',
    );
  },

  'counts a member that asks again once, at the same place': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1'));
    const [first, second] = [client.member(), client.member()];
    const { arrival } = (await bench.enqueue(first)).place;
    await bench.enqueue(second);
    for (const queue of [{}, { arrival }]) {
      const again = await bench.enqueue(first, queue);
      assert.equal(again.queued, 2);
      assert.equal(again.place.arrival, arrival);
      assert.equal(again.place.rejoined, false, 'it was in the queue');
    }
    await bench.free('a#1');
    assert.equal((await bench.holder()).holder, first);
    assert.equal((await bench.holder()).queued, 1);
  },

  'serves in the order of the arrival numbers': async (bench, client) => {
    const clients = [client, await bench.client(), client];
    expectAcquired(await bench.acquire('a#1'));
    const members = clients.map((each) => each.member());
    for (const member of members) await bench.enqueue(member);
    let holder = 'a#1';
    for (const member of members) {
      await bench.free(holder);
      holder = (await bench.holder()).holder;
      assert.equal(holder, member);
    }
    await bench.free(holder);
    assert.ok(await bench.isFree());
  },

  'gives who lost its place the place of its arrival number back': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1'));
    const [lost, second, again] = [client.member(), client.member(), client.member()];
    const { arrival } = (await bench.enqueue(lost)).place;
    await bench.enqueue(second);
    await bench.release(lost);
    const { place, queued } = await bench.enqueue(again, { arrival });
    assert.equal(queued, 2);
    assert.equal(place.rejoined, true);
    assert.equal(place.arrival, arrival);
    await bench.free('a#1');
    assert.equal((await bench.holder()).holder, again);
  },

  'takes a member that leaves out of the queue': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1'));
    const [first, second] = [client.member(), client.member()];
    await bench.enqueue(first);
    await bench.enqueue(second);
    assert.deepEqual(await bench.release(first), { status: 'lost' }, 'it did not own the lock');
    const state = await bench.holder();
    assert.equal(state.holder, 'a#1');
    assert.equal(state.queued, 1);
    await bench.free('a#1');
    assert.equal((await bench.holder()).holder, second);
  },

  'gives a free key to the first in the queue that asks, with its full lease': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    const member = client.member();
    await bench.enqueue(member);
    await bench.untilFree();
    expectFullLease(await bench.acquire(member, { queue: {} }));
    await client.expectGrantCount(0);
    assert.equal((await bench.holder()).queued, 0);
  },

  'grants a free key to the first in the queue when somebody else asks': async (bench, client) => {
    for (const [n, queue] of [undefined, {}].entries()) {
      const passing = bench.withNewKey();
      expectAcquired(await passing.acquire('a#1', { leaseMs: SHORT }));
      const [first, other] = [client.member(), client.member()];
      await passing.enqueue(first);
      await passing.untilFree();
      const reply = expectHeld(await passing.acquire(other, { queue }));
      assert.equal(reply.holder, first);
      assert.equal(reply.queued, n);
      assert.equal(reply.place !== undefined, queue !== undefined);
      assert.deepEqual(await client.waitForGrant(n + 1), { key: passing.key, member: first, token: reply.token });
    }
  },
};
