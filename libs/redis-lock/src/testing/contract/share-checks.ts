import assert from 'node:assert/strict';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { RESERVED_SHARE_TOKENS } from '../../store/lock-store.js';
import { timeOfToken } from '../../store/layout.js';
import { expectAcquired, expectFullLease, expectHeld, LEASE, SHORT, SHORT_US, type Checks } from './store-harness.js';
import { holdersOf, namesOf, ONE, TWO } from './share-helpers.js';
import { until } from './polling.js';

/** Checks of semaphores and read/write locks, which several members hold together. */
export const shareChecks: Checks = {
  'admits holders until all permits are taken': async (harness) => {
    const first = expectFullLease(await harness.acquire('a#1', { share: ONE }));
    const second = expectFullLease(await harness.acquire('b#1', { share: TWO }));
    assert.ok(second.token > first.token + RESERVED_SHARE_TOKENS && Number.isSafeInteger(first.token));
    const refused = expectHeld(await harness.acquire('c#1', { share: ONE }));
    assert.ok(['a#1', 'b#1'].includes(refused.holder));
    assert.ok(refused.token >= second.token, 'the reply has the highest number issued so far');
    assert.equal(refused.place, undefined);
    const { holders, permits, queued } = await holdersOf(harness);
    const tokenOf = Object.fromEntries(holders.map(({ holder, token }) => [holder, token]));
    assert.deepEqual(tokenOf, { 'a#1': first.token, 'b#1': second.token });
    assert.equal(permits, 3);
    assert.equal(queued, 0, 'one attempt leaves nothing behind');
    for (const { remainingMs, heldSince, token } of holders) {
      assert.ok(remainingMs > LEASE - 5_000 && remainingMs <= LEASE);
      assert.equal(heldSince, timeOfToken(token));
    }
    assert.equal((await harness.store.inspect(harness.key)).status, 'held');
    assert.deepEqual(await harness.release('a#1', { token: first.token, share: ONE }), { status: 'released' });
    expectFullLease(await harness.acquire('c#1', { share: ONE }));
    for (const [member, of] of Object.entries({ 'b#1': TWO, 'c#1': ONE })) {
      assert.deepEqual(await harness.release(member, { share: of }), { status: 'released' });
    }
    assert.ok(await harness.isFree());
  },

  'returns the same token and no more permits when a holder repeats its acquire': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { share: TWO }));
    assert.equal(expectAcquired(await harness.acquire('a#1', { share: TWO })).token, token);
    assert.equal((await holdersOf(harness)).permits, 2);
    expectAcquired(await harness.acquire('b#1', { share: ONE }));
  },

  'expires each share separately, and frees only its permits': async (harness) => {
    expectAcquired(await harness.acquire('short#1', { share: TWO, leaseMs: SHORT }));
    const { token } = expectAcquired(await harness.acquire('long#1', { share: ONE }));
    await until('one lease has ended', async () => (await namesOf(harness)).length === 1);
    assert.equal((await holdersOf(harness)).permits, 1);
    assert.equal((await harness.renew('long#1', token, LEASE, ONE)).status, 'renewed');
    expectAcquired(await harness.acquire('next#1', { share: TWO }));
    assert.deepEqual(await harness.release('short#1', { share: TWO }), { status: 'lost' });
    assert.deepEqual(await namesOf(harness), ['long#1', 'next#1']);
  },

  'renews and releases by member and token, one holder at a time': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { share: TWO, leaseMs: 2 * SHORT }));
    expectAcquired(await harness.acquire('b#1', { share: ONE, leaseMs: SHORT }));
    assert.deepEqual(await harness.renew('a#1', token + 1, LEASE, TWO), { status: 'gone' });
    assert.deepEqual(await harness.release('a#1', { token: token + 1, share: TWO }), { status: 'lost' });
    const renewed = await harness.renew('a#1', token, LEASE, TWO);
    assert.ok(renewed.status === 'renewed' && renewed.remainingMs > LEASE - 5_000);
    const shorter = await harness.renew('a#1', token, 100, TWO);
    assert.ok(shorter.status === 'renewed' && shorter.remainingMs > LEASE - 5_000, 'it never shortens a lease');
    await until('only the other lease has ended', async () => (await namesOf(harness)).join() === 'a#1');
    assert.deepEqual(await harness.release('a#1', { token, share: TWO }), { status: 'released' });
    assert.deepEqual(await harness.renew('a#1', token, LEASE, TWO), { status: 'gone' });
    assert.ok(await harness.isFree());
  },

  'keeps permits taken until minHold ends': async (harness) => {
    const first = await harness.withinShort(async () => {
      const { token } = expectAcquired(await harness.acquire('a#1', { share: TWO }));
      assert.deepEqual(await harness.release('a#1', { token, share: TWO, minHoldMs: SHORT }), { status: 'kept' });
      assert.deepEqual(await namesOf(harness), [], 'permits in their cooldown have no holder');
      assert.equal((await holdersOf(harness)).permits, 2);
      assert.deepEqual(await harness.release('a#1', { token, share: TWO }), { status: 'lost' });
      expectAcquired(await harness.acquire('b#1', { share: ONE }));
      return token;
    });
    const next = await until('minHold has ended', async () => {
      const reply = await harness.acquire('c#1', { share: TWO });
      return reply.status === 'acquired' && reply;
    });
    assert.ok(next.token >= first + SHORT_US, 'it is acquired only after minHold has ended');
  },

  'refuses to mix a plain lock and shares on one key': async (harness) => {
    const expectRefused = async (attempt: Promise<unknown>): Promise<void> =>
      assert.rejects(attempt, (error) => error instanceof LockUnavailableError && !error.retryable);
    const { token } = expectAcquired(await harness.acquire('a#1', { share: ONE }));
    await expectRefused(harness.acquire('b#1'));
    assert.deepEqual(await harness.release('a#1', { token, share: ONE }), { status: 'released' });
    expectAcquired(await harness.acquire('b#1'));
    await expectRefused(harness.acquire('a#1', { share: ONE }));
    await harness.free('b#1');
  },
};
