import assert from 'node:assert/strict';
import { expectAcquired, expectHeld, LEASE, SHORT, SHORT_US } from './store-harness.js';
import type { Checks } from './checks.js';

/** How long a member owns a key, and `minHold`. */
export const leaseChecks: Checks = {
  'frees a key when its lease ends': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    const next = await bench.acquireEventually('b#1');
    assert.ok(next.token > token);
    assert.deepEqual(await bench.release('a#1'), { status: 'lost' });
  },

  'extends a lease and never shortens one': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: 5_000 }));
    const longer = await bench.renew('a#1', token, LEASE);
    assert.ok(longer.status === 'renewed' && longer.remainingMs > LEASE - 5_000 && longer.remainingMs <= LEASE);
    const shorter = await bench.renew('a#1', token, 1_000);
    assert.ok(shorter.status === 'renewed' && shorter.remainingMs > LEASE - 5_000);
    assert.ok(expectHeld(await bench.acquire('b#1')).remainingMs > LEASE - 5_000);
  },

  'does not revive a lease that has ended': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    await bench.untilFree();
    assert.deepEqual(await bench.renew('a#1', token), { status: 'gone' });
    assert.deepEqual(await bench.store.inspect(bench.key), { status: 'free' });
    expectAcquired(await bench.acquireEventually('b#1'));
    assert.deepEqual(await bench.renew('a#1', token), { status: 'gone' });
    assert.equal(expectHeld(await bench.acquire('c#1')).holder, 'b#1');
  },

  'keeps a key closed until minHold is over, for the former holder too': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual(await bench.release('a#1', { token, minHoldMs: SHORT }), { status: 'kept' });
    assert.equal(expectHeld(await bench.acquire('b#1')).token, 0, 'nobody works under it');
    assert.equal((await bench.acquire('a#1')).status, 'held');
    assert.deepEqual(await bench.renew('a#1', token), { status: 'gone' });
    assert.deepEqual(await bench.release('a#1'), { status: 'lost' });
    assert.ok((await bench.acquireEventually('b#1')).token >= token + SHORT_US, 'not before minHold was over');
  },

  'does not lengthen a lease to keep minHold': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: 2_000 }));
    assert.deepEqual(await bench.release('a#1', { token, minHoldMs: LEASE }), { status: 'kept' });
    assert.ok(expectHeld(await bench.acquire('b#1')).remainingMs <= 2_000);
    expectAcquired(await bench.acquireEventually('b#1'));
  },

  'answers renewals of several keys one by one': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    const replies = await Promise.all(
      bench.store.renew([
        { key: bench.key, member: 'a#1', token, leaseMs: LEASE },
        { key: `${bench.key}:none`, member: 'a#1', token, leaseMs: LEASE },
      ]),
    );
    assert.deepEqual(
      replies.map(({ status }) => status),
      ['renewed', 'gone'],
    );
  },
};
