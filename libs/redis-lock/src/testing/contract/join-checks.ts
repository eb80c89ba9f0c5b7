import assert from 'node:assert/strict';
import { expectAcquired, expectFullLease, expectHeld, LEASE, SHORT, expectQueued } from './store-harness.js';
import type { Checks } from './checks.js';

const GONE = { status: 'gone' } as const;

/** Locks that several members hold under one token. */
export const joinChecks: Checks = {
  'lets a member join a lock, which is free when its last owner has left': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual(await bench.join('b#1', token), { status: 'renewed', remainingMs: LEASE });
    assert.equal((await bench.holder()).token, token);
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'released' });
    const state = expectHeld(await bench.acquire('c#1'));
    assert.deepEqual([state.holder, state.token], ['b#1', token]);
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'lost' });
    assert.deepEqual(await bench.release('c#1'), { status: 'lost' }, 'a stranger takes nothing away');
    assert.deepEqual(await bench.release('b#1', { token }), { status: 'released' });
    assert.ok(await bench.isFree());
    assert.ok(expectFullLease(await bench.acquire('c#1')).token > token);
  },

  'frees a lock that was joined when a member that leaves without a token was the last one': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await bench.join('b#1', token);
    await bench.free('b#1');
    assert.equal((await bench.holder()).holder, 'a#1');
    assert.deepEqual(await bench.renew('b#1', token), GONE);
    await bench.free('a#1');
    assert.ok(await bench.isFree());
  },

  'gives each owner a lease of its own': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    await bench.join('b#1', token, LEASE);
    await bench.join('c#1', token, SHORT);
    const reply = await bench.renew('b#1', token, SHORT);
    assert.ok(reply.status === 'renewed' && reply.remainingMs > LEASE - 5_000, 'it is never shortened');
    await bench.untilRemaining(LEASE - 2 * SHORT);
    for (const member of ['a#1', 'c#1']) {
      assert.deepEqual(await bench.renew(member, token), GONE, 'no lease is revived');
      assert.deepEqual(await bench.release(member, { token }), { status: 'lost' });
    }
    assert.equal((await bench.holder()).holder, 'b#1');
    assert.deepEqual(await bench.release('b#1', { token }), { status: 'released' });
    assert.ok(await bench.isFree());
  },

  'keeps a lock closed until the longest lease has ended, renewals counted': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    await bench.join('b#1', token, SHORT);
    assert.deepEqual(await bench.renew('a#1', token, 3 * SHORT), { status: 'renewed', remainingMs: 3 * SHORT });
    await bench.untilRemaining(SHORT);
    assert.deepEqual(await bench.renew('b#1', token), GONE);
    expectHeld(await bench.acquire('c#1'));
    await bench.untilFree();
    assert.deepEqual(await bench.renew('a#1', token), GONE);
  },

  'lets nobody join a lock that is free, or held under another token': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual(await bench.join('b#1', token + 1), GONE);
    await bench.free('a#1');
    assert.deepEqual(await bench.join('b#1', token), GONE);
    assert.ok(await bench.isFree());
    const other = expectAcquired(await bench.acquire('c#1'));
    assert.deepEqual(await bench.join('b#1', token), GONE);
    assert.equal((await bench.holder()).holder, 'c#1');
    assert.deepEqual(await bench.release('c#1', { minHoldMs: LEASE }), { status: 'kept' });
    assert.deepEqual(await bench.join('b#1', other.token), GONE, 'nobody works under it any more');
  },

  'extends the lease of a member that joins again': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    await bench.join('b#1', token, 2 * SHORT);
    assert.deepEqual(await bench.join('b#1', token, LEASE), { status: 'renewed', remainingMs: LEASE });
    assert.deepEqual(await bench.release('b#1', { token }), { status: 'released' });
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'released' });
    assert.ok(await bench.isFree(), 'it counts once');
  },

  'keeps a lock that was handed off closed for whoever joins it': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.equal(await bench.handOff('b#1', token, LEASE), false);
    assert.equal(await bench.handOff('a#1', token, LEASE), true);
    assert.equal(await bench.handOff('a#1', token, LEASE), true, 'also when it is told again');
    assert.deepEqual(await bench.renew('a#1', token), GONE);
    expectHeld(await bench.acquire('c#1'));
    assert.equal((await bench.join('b#1', token, SHORT)).status, 'renewed');
    assert.deepEqual(await bench.release('b#1', { token }), { status: 'released' });
    assert.ok(await bench.isFree());
  },

  'frees a lock that was handed off and that nobody joins': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.equal(await bench.handOff('a#1', token, SHORT), true);
    expectHeld(await bench.acquire('c#1'));
    await bench.untilFree();
    assert.deepEqual(await bench.join('b#1', token), GONE);
  },

  'hands nothing off that was joined already': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await bench.join('b#1', token);
    assert.equal(await bench.handOff('a#1', token, LEASE), false);
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'released' });
    assert.deepEqual(await bench.release('b#1', { token }), { status: 'released' });
    assert.ok(await bench.isFree());
  },
};

/** For stores with a queue. Each check gets a client whose inbox is open. */
export const joinQueueChecks: Checks = {
  'confirms a grant that is joined': async (bench, client) => {
    const member = client.member();
    const token = await bench.grantTo(member);
    assert.equal((await bench.join('b#1', token)).status, 'renewed');
    assert.deepEqual(await bench.release(member, { token }), { status: 'released' });
    assert.equal((await bench.holder()).holder, 'b#1');
    assert.ok((await bench.holder()).remainingMs > LEASE - 5_000);
    await bench.free('b#1');
    assert.ok(await bench.isFree());
  },

  'grants a lock that was joined when its last owner leaves, and not before': async (bench, client) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await bench.join('b#1', token);
    const member = client.member();
    await bench.enqueue(member);
    const successor = { member: client.member(), leaseMs: LEASE };
    const { status, successor: answer } = await bench.release('a#1', { token, successor });
    assert.equal(status, 'released');
    assert.deepEqual([expectQueued(answer).holder, expectQueued(answer).queued], ['b#1', 2]);
    await client.expectGrantCount(0);
    await bench.free('b#1');
    assert.equal((await client.waitForGrant()).member, member);
    await bench.free(member);
    assert.equal((await client.waitForGrant(2)).member, successor.member);
  },

  'gives a lock to the successor of the last owner': async (bench, client) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await bench.join('b#1', token);
    await bench.release('a#1', { token });
    const successor = { member: client.member(), leaseMs: LEASE };
    const { successor: answer } = await bench.release('b#1', { token, successor });
    assert.ok(expectFullLease(answer).token > token);
  },
};

/** A lock that passes through several processes. */
export const repeatedHandOffChecks: Checks = {
  'hands a lock on from the last member in it to the next': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await bench.join('b#1', token);
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'released' });
    assert.equal(await bench.handOff('b#1', token, LEASE), true);
    expectHeld(await bench.acquire('c#1'));
    assert.equal((await bench.join('d#1', token)).status, 'renewed');
    assert.deepEqual(await bench.release('d#1', { token }), { status: 'released' });
    assert.ok(await bench.isFree());
  },
};
