import assert from 'node:assert/strict';
import { expectAcquired, expectHeld, hasShortPassed, LEASE, SHORT, SHORT_US, type Checks } from './store-harness.js';

/** Checks of leases and `minHold`. */
export const leaseChecks: Checks = {
  'frees a key when its lease ends': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { leaseMs: SHORT }));
    const next = await harness.acquireEventually('b#1');
    assert.ok(next.token > token);
    assert.deepEqual(await harness.release('a#1'), { status: 'lost' });
  },

  'extends a lease and never shortens one': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { leaseMs: 5_000 }));
    const longer = await harness.renew('a#1', token, LEASE);
    assert.ok(longer.status === 'renewed' && longer.remainingMs > LEASE - 5_000 && longer.remainingMs <= LEASE);
    const shorter = await harness.renew('a#1', token, 1_000);
    assert.ok(shorter.status === 'renewed' && shorter.remainingMs > LEASE - 5_000);
    assert.ok(expectHeld(await harness.acquire('b#1')).remainingMs > LEASE - 5_000);
  },

  'does not revive a lease that has ended': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { leaseMs: SHORT }));
    await harness.untilFree();
    assert.deepEqual(await harness.renew('a#1', token), { status: 'gone' });
    assert.deepEqual(await harness.store.inspect(harness.key), { status: 'free' });
    expectAcquired(await harness.acquireEventually('b#1'));
    assert.deepEqual(await harness.renew('a#1', token), { status: 'gone' });
    assert.equal(expectHeld(await harness.acquire('c#1')).holder, 'b#1');
  },

  'keeps a key locked until minHold ends, even for the former holder': async (harness) => {
    const { first, startedAt } = await harness.withinShort(async (since) => {
      const { token } = expectAcquired(await harness.acquire('a#1'));
      assert.deepEqual(await harness.release('a#1', { token, minHoldMs: SHORT }), { status: 'kept' });
      assert.equal(expectHeld(await harness.acquire('b#1')).token, 0, 'a key in its cooldown has no token');
      assert.equal((await harness.acquire('a#1')).status, 'held');
      assert.deepEqual(await harness.renew('a#1', token), { status: 'gone' });
      assert.deepEqual(await harness.release('a#1'), { status: 'lost' });
      return { first: token, startedAt: since };
    });
    const next = await harness.acquireEventually('b#1');
    // On Redlock, a token dates from before its command, which may be delayed until the cooldown has ended.
    assert.ok(
      next.token >= first + SHORT_US || hasShortPassed(startedAt),
      'it is acquired only after minHold has ended',
    );
  },

  'does not extend a lease to satisfy minHold': async (harness) => {
    await harness.withinShort(async () => {
      const { token } = expectAcquired(await harness.acquire('a#1', { leaseMs: SHORT }));
      assert.deepEqual(await harness.release('a#1', { token, minHoldMs: LEASE }), { status: 'kept' });
      assert.ok(expectHeld(await harness.acquire('b#1')).remainingMs <= SHORT);
    });
    expectAcquired(await harness.acquireEventually('b#1'));
  },

  'replies separately to each renewal in a batch': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1'));
    const replies = await Promise.all(
      harness.store.renew([
        { key: harness.key, member: 'a#1', token, leaseMs: LEASE },
        { key: `${harness.key}:none`, member: 'a#1', token, leaseMs: LEASE },
      ]),
    );
    assert.deepEqual(
      replies.map(({ status }) => status),
      ['renewed', 'gone'],
    );
  },
};
