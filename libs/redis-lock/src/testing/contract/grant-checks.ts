import assert from 'node:assert/strict';
import { GRANT_CONFIRM_MS, RESERVED_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectFullLease, expectHeld, LEASE, SHORT } from './store-harness.js';
import type { Checks } from './checks.js';
import { sleep } from './polling.js';

/** What a release grants to the next member in the queue. Each check gets a client whose inbox is open. */
export const grantChecks: Checks = {
  'grants a released key to the first in the queue, and tells its client': async (bench, client) => {
    const other = await bench.client();
    const { token } = expectAcquired(await bench.acquire('a#1'));
    const [first, second] = [client.member(), other.member()];
    await bench.enqueue(first);
    await bench.enqueue(second);
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'released' });
    const grant = await client.waitForGrant();
    assert.deepEqual(grant, { key: bench.key, member: first, token: grant.token });
    assert.ok(grant.token > token + RESERVED_TOKENS);
    const reply = await bench.enqueue(second);
    assert.equal(reply.holder, first);
    assert.equal(reply.token, grant.token);
    assert.equal(reply.queued, 1);
    assert.ok(reply.remainingMs > 0 && reply.remainingMs <= GRANT_CONFIRM_MS, 'it is held until the grant is void');
    await client.expectGrantCount(1);
    await other.expectGrantCount(0);
  },

  'does not pass over a member that is unseen': async (bench) => {
    const member = bench.closedClient().member();
    expectAcquired(await bench.acquire('a#1'));
    const { arrival } = (await bench.enqueue(member)).place;
    const { place, queued } = await bench.enqueue(member, { arrival, unseen: true });
    assert.deepEqual([queued, place.arrival, place.rejoined], [1, arrival, false], 'it keeps its place');
    await bench.free('a#1');
    const state = await bench.holder();
    assert.equal(state.holder, member);
    assert.equal(expectAcquired(await bench.acquire(member)).token, state.token);
  },

  'gives a member that asks again its grant, which stays to be confirmed': async (bench, client) => {
    const member = client.member();
    const token = await bench.grantTo(member);
    for (const queue of [{}, undefined]) {
      const reply = expectAcquired(await bench.acquire(member, { queue }));
      assert.equal(reply.token, token);
      assert.equal(reply.granted, true);
      assert.ok(reply.remainingMs > 0 && reply.remainingMs <= GRANT_CONFIRM_MS, 'until it is void');
    }
    assert.equal((await bench.holder()).queued, 0);
  },

  'passes on what was granted to a member that leaves': async (bench, client) => {
    const [first, second] = [client.member(), client.member()];
    const token = await bench.grantTo(first);
    await bench.enqueue(second);
    await bench.free(first);
    assert.equal((await client.waitForGrant()).member, first);
    const grant = await client.waitForGrant(2);
    assert.equal(grant.member, second);
    assert.ok(grant.token > token);
    assert.equal((await bench.holder()).token, grant.token);
  },

  'passes a free key on when a release comes too late': async (bench, client) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    const member = client.member();
    await bench.enqueue(member);
    await bench.untilFree();
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'lost' });
    assert.equal((await client.waitForGrant()).member, member);
    assert.equal((await bench.holder()).holder, member);
  },

  'makes a grant an ordinary lease with the first renewal': async (bench, client) => {
    const member = client.member();
    const token = await bench.grantTo(member);
    assert.deepEqual(await bench.renew(member, token - 1), { status: 'gone' });
    const short = await bench.renew(member, token, 100);
    assert.ok(short.status === 'renewed' && short.remainingMs > SHORT, 'what was promised is not shortened');
    assert.ok(!expectAcquired(await bench.acquire(member)).granted, 'it is confirmed');
    const long = await bench.renew(member, token);
    assert.ok(long.status === 'renewed' && long.remainingMs > LEASE - 5_000 && long.remainingMs <= LEASE);
    await sleep(GRANT_CONFIRM_MS + SHORT);
    const state = await bench.holder();
    assert.equal(state.token, token);
    assert.ok(state.remainingMs > LEASE - GRANT_CONFIRM_MS - 5_000);
  },

  'voids a grant that is not confirmed in time, and drops its client from the queue': async (bench, client) => {
    const other = await bench.client();
    const [alone, asked, released] = [bench, bench.withNewKey(), bench.withNewKey()];
    const [first, second, third] = [client.member(), client.member(), other.member()];
    const benches = [alone, asked, released];
    const start = performance.now();
    const [token] = await Promise.all([
      alone.grantTo(first),
      asked.grantTo(first, second, third),
      released.grantTo(first, second, third),
    ]);
    await sleep(GRANT_CONFIRM_MS - 1_000);
    for (const { store, key } of benches) {
      const state = await store.inspect(key);
      const hasIt = state.status === 'held' && state.holder === first;
      // On a busy machine, the answer may arrive after the grant has expired.
      assert.ok(hasIt || performance.now() >= start + GRANT_CONFIRM_MS, 'it has its time');
    }
    await sleep(1_000 + SHORT);
    for (const each of benches) assert.ok(await each.isFree());

    const reply = expectHeld(await asked.acquire('a#1'));
    assert.equal(reply.holder, third, 'what else the client had in the queue is gone');
    assert.equal(reply.queued, 0);
    assert.deepEqual(await released.release(first), { status: 'lost' });
    assert.equal((await released.holder()).holder, third);
    await other.waitForGrant(2);

    assert.deepEqual(await alone.renew(first, token), { status: 'gone' });
    assert.ok(await alone.isFree(), 'a renewal revives nothing');
    assert.deepEqual(await alone.release(first, { token }), { status: 'lost' }, 'nor is there anything to release');
    assert.ok(expectFullLease(await alone.acquire(first)).token > token, 'an acquire does not adopt it');
  },
};
