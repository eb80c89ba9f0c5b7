import assert from 'node:assert/strict';
import type { Successor } from '../../store/lock-store.js';
import {
  expectAcquired,
  expectFullLease,
  expectHeld,
  LEASE,
  SHORT,
  SHORT_US,
  expectQueued,
  type Checks,
} from './store-harness.js';
import type { ContractClient } from './contract-client.js';

/** Checks of a release that queues the same client's next member. Each check gets a client whose inbox is open. */
export const successorChecks: Checks = {
  'makes a successor the owner in the reply if it is first in the queue': async (harness, client) => {
    const { token } = expectAcquired(await harness.acquire('a#1'));
    const successor = successorOf(client);
    const reply = await harness.release('a#1', { token, successor });
    assert.equal(reply.status, 'released');
    const own = expectFullLease(reply.successor);
    assert.ok(own.token > token);
    const state = await harness.holder();
    assert.deepEqual([state.holder, state.token, state.queued], [successor.member, own.token, 0]);
    assert.ok(state.remainingMs > LEASE - 5_000, 'there is nothing to confirm');
    await client.expectGrantCount(0);
  },

  'queues a successor behind others, and notifies it of its grant': async (harness, client) => {
    const other = await harness.client();
    expectAcquired(await harness.acquire('a#1'));
    const first = other.member();
    const { arrival } = (await harness.enqueue(first)).place;
    const successor = successorOf(client);
    const reply = await harness.release('a#1', { successor });
    assert.equal(reply.status, 'released');
    const { holder, token, queued, place } = expectQueued(reply.successor);
    assert.deepEqual([holder, queued, place.rejoined], [first, 1, false]);
    assert.ok(place.arrival > arrival);
    assert.notEqual(place.listening, false);
    assert.equal((await other.waitForGrant()).token, token);
    await client.expectGrantCount(0);
    await harness.free(first);
    assert.equal((await client.waitForGrant()).member, successor.member);
  },

  'gives a successor the place of its arrival number': async (harness, client) => {
    expectAcquired(await harness.acquire('a#1'));
    const lost = client.member();
    const { arrival } = (await harness.enqueue(lost)).place;
    const second = client.member();
    await harness.enqueue(second);
    await harness.release(lost);
    const successor = { ...successorOf(client), arrival };
    expectFullLease((await harness.release('a#1', { successor })).successor);
    const state = await harness.holder();
    assert.deepEqual([state.holder, state.queued], [successor.member, 1]);
  },

  'queues no successor if the lock was lost': async (harness, client) => {
    const { token } = expectAcquired(await harness.acquire('a#1'));
    for (const [member, wrong] of [['a#1', token - 1] as const, ['b#1', undefined] as const])
      assert.deepEqual(await harness.release(member, { token: wrong, successor: successorOf(client) }), LOST);
    const state = await harness.holder();
    assert.deepEqual([state.holder, state.queued], ['a#1', 0]);
    await harness.free('a#1');
    assert.deepEqual(await harness.release('a#1', { token, successor: successorOf(client) }), LOST);
    assert.ok(await harness.isFree(), 'the successor does not get a free key either');
  },

  'queues a successor during a cooldown': async (harness, client) => {
    const { first, member, arrival } = await harness.withinShort(async () => {
      const { token } = expectAcquired(await harness.acquire('a#1'));
      const successor = successorOf(client);
      const reply = await harness.release('a#1', { token, minHoldMs: SHORT, successor });
      assert.equal(reply.status, 'kept');
      const coolingDown = expectQueued(reply.successor);
      assert.deepEqual([coolingDown.token, coolingDown.queued, coolingDown.place.rejoined], [0, 1, false]);
      assert.ok(coolingDown.remainingMs <= SHORT);
      assert.equal(expectHeld(await harness.acquire('b#1')).queued, 1);
      return { first: token, member: successor.member, arrival: coolingDown.place.arrival };
    });
    await harness.untilFree();
    assert.ok(expectFullLease(await harness.acquire(member, { queue: { arrival } })).token >= first + SHORT_US);
  },
};

const LOST = { status: 'lost' };

function successorOf(client: ContractClient): Successor {
  return { member: client.member(), leaseMs: LEASE };
}
