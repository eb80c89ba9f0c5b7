import assert from 'node:assert/strict';
import { GRANT_CONFIRM_MS, RESERVED_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectFullLease, expectHeld, LEASE, SHORT, type Checks } from './store-harness.js';
import { sleep } from '../../shared/time.js';

/** Checks of the grant that a release makes to the next waiter. Each check gets a client whose inbox is open. */
export const grantChecks: Checks = {
  'grants a released key to the first waiter, and notifies its client': async (harness, client) => {
    const other = await harness.client();
    const { token } = expectAcquired(await harness.acquire('a#1'));
    const [first, second] = [client.member(), other.member()];
    await harness.enqueue(first);
    await harness.enqueue(second);
    assert.deepEqual(await harness.release('a#1', { token }), { status: 'released' });
    const grant = await client.waitForGrant();
    assert.deepEqual(grant, { key: harness.key, member: first, token: grant.token });
    assert.ok(grant.token > token + RESERVED_TOKENS);
    const reply = await harness.enqueue(second);
    assert.equal(reply.holder, first);
    assert.equal(reply.token, grant.token);
    assert.equal(reply.queued, 1);
    assert.ok(
      reply.remainingMs > 0 && reply.remainingMs <= GRANT_CONFIRM_MS,
      'the key is held until the grant expires',
    );
    await client.expectGrantCount(1);
    await other.expectGrantCount(0);
  },

  'does not skip a waiter that is marked as unseen': async (harness) => {
    const member = harness.closedClient().member();
    expectAcquired(await harness.acquire('a#1'));
    const { arrival } = (await harness.enqueue(member)).place;
    const { place, queued } = await harness.enqueue(member, { arrival, unseen: true });
    assert.deepEqual([queued, place.arrival, place.rejoined], [1, arrival, false], 'the waiter keeps its place');
    await harness.free('a#1');
    const state = await harness.holder();
    assert.equal(state.holder, member);
    assert.equal(expectAcquired(await harness.acquire(member)).token, state.token);
  },

  'returns a pending grant to a repeated acquire, without confirming it': async (harness, client) => {
    const member = client.member();
    const token = await harness.grantTo(member);
    for (const queue of [{}, undefined]) {
      const reply = expectAcquired(await harness.acquire(member, { queue }));
      assert.equal(reply.token, token);
      assert.equal(reply.granted, true);
      assert.ok(
        reply.remainingMs > 0 && reply.remainingMs <= GRANT_CONFIRM_MS,
        'the remaining time is that of the grant',
      );
    }
    assert.equal((await harness.holder()).queued, 0);
  },

  'passes a grant on when its member leaves': async (harness, client) => {
    const [first, second] = [client.member(), client.member()];
    const token = await harness.grantTo(first);
    await harness.enqueue(second);
    await harness.free(first);
    assert.equal((await client.waitForGrant()).member, first);
    const grant = await client.waitForGrant(2);
    assert.equal(grant.member, second);
    assert.ok(grant.token > token);
    assert.equal((await harness.holder()).token, grant.token);
  },

  'grants a free key to the next waiter when a release comes too late': async (harness, client) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { leaseMs: SHORT }));
    const member = client.member();
    await harness.enqueue(member);
    await harness.untilFree();
    assert.deepEqual(await harness.release('a#1', { token }), { status: 'lost' });
    assert.equal((await client.waitForGrant()).member, member);
    assert.equal((await harness.holder()).holder, member);
  },

  'turns a grant into an ordinary lease on the first renewal': async (harness, client) => {
    const member = client.member();
    const token = await harness.grantTo(member);
    assert.deepEqual(await harness.renew(member, token - 1), { status: 'gone' });
    const short = await harness.renew(member, token, 100);
    assert.ok(short.status === 'renewed' && short.remainingMs > SHORT, 'the lease of the grant is not shortened');
    assert.ok(!expectAcquired(await harness.acquire(member)).granted, 'the grant is confirmed');
    const long = await harness.renew(member, token);
    assert.ok(long.status === 'renewed' && long.remainingMs > LEASE - 5_000 && long.remainingMs <= LEASE);
    await sleep(GRANT_CONFIRM_MS + SHORT);
    const state = await harness.holder();
    assert.equal(state.token, token);
    assert.ok(state.remainingMs > LEASE - GRANT_CONFIRM_MS - 5_000);
  },

  'expires an unconfirmed grant, and drops its client from the queue': async (harness, client) => {
    const other = await harness.client();
    const [alone, polled, released] = [harness, harness.withNewKey(), harness.withNewKey()];
    const [first, second, third] = [client.member(), client.member(), other.member()];
    const harnesses = [alone, polled, released];
    const start = performance.now();
    const [token] = await Promise.all([
      alone.grantTo(first),
      polled.grantTo(first, second, third),
      released.grantTo(first, second, third),
    ]);
    await sleep(GRANT_CONFIRM_MS - 1_000);
    for (const { store, key } of harnesses) {
      const state = await store.inspect(key);
      const isHolder = state.status === 'held' && state.holder === first;
      // On a busy machine, the reply may arrive after the grant has expired.
      assert.ok(isHolder || performance.now() >= start + GRANT_CONFIRM_MS, 'the grant does not expire early');
    }
    await sleep(1_000 + SHORT);
    for (const each of harnesses) assert.ok(await each.isFree());

    const reply = expectHeld(await polled.acquire('a#1'));
    assert.equal(reply.holder, third, 'the other waiters of the client are dropped');
    assert.equal(reply.queued, 0);
    assert.deepEqual(await released.release(first), { status: 'lost' });
    assert.equal((await released.holder()).holder, third);
    await other.waitForGrant(2);

    assert.deepEqual(await alone.renew(first, token), { status: 'gone' });
    assert.ok(await alone.isFree(), 'a renewal revives nothing');
    assert.deepEqual(await alone.release(first, { token }), { status: 'lost' }, 'an expired grant cannot be released');
    assert.ok(expectFullLease(await alone.acquire(first)).token > token, 'an acquire does not adopt the expired grant');
  },
};
