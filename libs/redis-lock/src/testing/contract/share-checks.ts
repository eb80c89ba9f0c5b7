import assert from 'node:assert/strict';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { RESERVED_SHARE_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectFullLease, expectHeld, LEASE, SHORT, SHORT_US } from './store-harness.js';
import type { Checks } from './checks.js';
import { holdersOf, namesOf, ONE, TWO } from './share-helpers.js';
import { until } from './polling.js';

/** Semaphores and read/write locks, which several members hold together. */
export const shareChecks: Checks = {
  'lets members in together until all permits are taken': async (bench) => {
    const first = expectFullLease(await bench.acquire('a#1', { share: ONE }));
    const second = expectFullLease(await bench.acquire('b#1', { share: TWO }));
    assert.ok(second.token > first.token + RESERVED_SHARE_TOKENS && Number.isSafeInteger(first.token));
    const refused = expectHeld(await bench.acquire('c#1', { share: ONE }));
    assert.ok(['a#1', 'b#1'].includes(refused.holder));
    assert.ok(refused.token >= second.token, 'it tells the highest number that was given out');
    assert.equal(refused.place, undefined);
    const { holders, permits, queued } = await holdersOf(bench);
    const tokenOf = Object.fromEntries(holders.map(({ holder, token }) => [holder, token]));
    assert.deepEqual(tokenOf, { 'a#1': first.token, 'b#1': second.token });
    assert.equal(permits, 3);
    assert.equal(queued, 0, 'one attempt leaves nothing behind');
    for (const { remainingMs, heldSince, token } of holders) {
      assert.ok(remainingMs > LEASE - 5_000 && remainingMs <= LEASE);
      assert.equal(heldSince, Math.floor(token / 1000));
    }
    assert.equal((await bench.store.inspect(bench.key)).status, 'held');
    assert.deepEqual(await bench.release('a#1', { token: first.token, share: ONE }), { status: 'released' });
    expectFullLease(await bench.acquire('c#1', { share: ONE }));
    for (const [member, of] of Object.entries({ 'b#1': TWO, 'c#1': ONE })) {
      assert.deepEqual(await bench.release(member, { share: of }), { status: 'released' });
    }
    assert.ok(await bench.isFree());
  },

  'gives a holder that asks again the same token, and no more permits': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { share: TWO }));
    assert.equal(expectAcquired(await bench.acquire('a#1', { share: TWO })).token, token);
    assert.equal((await holdersOf(bench)).permits, 2);
    expectAcquired(await bench.acquire('b#1', { share: ONE }));
  },

  'ends each lease by itself, and frees the permits of that holder only': async (bench) => {
    expectAcquired(await bench.acquire('short#1', { share: TWO, leaseMs: SHORT }));
    const { token } = expectAcquired(await bench.acquire('long#1', { share: ONE }));
    await until('one lease is over', async () => (await namesOf(bench)).length === 1);
    assert.equal((await holdersOf(bench)).permits, 1);
    assert.equal((await bench.renew('long#1', token, LEASE, ONE)).status, 'renewed');
    expectAcquired(await bench.acquire('next#1', { share: TWO }));
    assert.deepEqual(await bench.release('short#1', { share: TWO }), { status: 'lost' });
    assert.deepEqual(await namesOf(bench), ['long#1', 'next#1']);
  },

  'renews and releases by member and token, one holder at a time': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { share: TWO, leaseMs: 2 * SHORT }));
    expectAcquired(await bench.acquire('b#1', { share: ONE, leaseMs: SHORT }));
    assert.deepEqual(await bench.renew('a#1', token + 1, LEASE, TWO), { status: 'gone' });
    assert.deepEqual(await bench.release('a#1', { token: token + 1, share: TWO }), { status: 'lost' });
    const renewed = await bench.renew('a#1', token, LEASE, TWO);
    assert.ok(renewed.status === 'renewed' && renewed.remainingMs > LEASE - 5_000);
    const shorter = await bench.renew('a#1', token, 100, TWO);
    assert.ok(shorter.status === 'renewed' && shorter.remainingMs > LEASE - 5_000, 'it never shortens a lease');
    await until('only the other lease is over', async () => (await namesOf(bench)).join() === 'a#1');
    assert.deepEqual(await bench.release('a#1', { token, share: TWO }), { status: 'released' });
    assert.deepEqual(await bench.renew('a#1', token, LEASE, TWO), { status: 'gone' });
    assert.ok(await bench.isFree());
  },

  'keeps permits back for as long as minHold says': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { share: TWO }));
    assert.deepEqual(await bench.release('a#1', { token, share: TWO, minHoldMs: SHORT }), { status: 'kept' });
    assert.deepEqual(await namesOf(bench), [], 'nobody works under them');
    assert.equal((await holdersOf(bench)).permits, 2);
    assert.deepEqual(await bench.release('a#1', { token, share: TWO }), { status: 'lost' });
    expectAcquired(await bench.acquire('b#1', { share: ONE }));
    const next = await until('minHold is over', async () => {
      const reply = await bench.acquire('c#1', { share: TWO });
      return reply.status === 'acquired' && reply;
    });
    assert.ok(next.token >= token + SHORT_US, 'not before minHold was over');
  },

  'refuses a plain lock beside shares, and shares beside a plain lock': async (bench) => {
    const isRefused = async (asked: Promise<unknown>): Promise<void> =>
      assert.rejects(asked, (error) => error instanceof LockUnavailableError && !error.retryable);
    const { token } = expectAcquired(await bench.acquire('a#1', { share: ONE }));
    await isRefused(bench.acquire('b#1'));
    assert.deepEqual(await bench.release('a#1', { token, share: ONE }), { status: 'released' });
    expectAcquired(await bench.acquire('b#1'));
    await isRefused(bench.acquire('a#1', { share: ONE }));
    await bench.free('b#1');
  },
};
