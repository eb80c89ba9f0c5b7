import assert from 'node:assert/strict';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { RESERVED_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectHeld, LEASE } from './store-harness.js';
import type { Checks } from './checks.js';

/** Who owns a key, and under which token. */
export const lockChecks: Checks = {
  'gives a free key to the first member and says to the second who holds it': async (bench) => {
    const first = expectAcquired(await bench.acquire('a#1'));
    const second = expectHeld(await bench.acquire('b#1'));
    assert.deepEqual({ ...(await bench.store.inspect(bench.key)), remainingMs: 0 }, { ...second, remainingMs: 0 });
    assert.equal(second.holder, 'a#1');
    assert.equal(second.token, first.token);
    assert.equal(second.queued, 0, 'one attempt leaves nothing behind');
    assert.equal(second.place, undefined);
    assert.ok(second.remainingMs > 0 && second.remainingMs <= LEASE);
  },

  'gives the owner that asks again the same token': async (bench) => {
    const first = expectAcquired(await bench.acquire('a#1'));
    await bench.untilRemaining(LEASE - 50);
    const again = expectAcquired(await bench.acquire('a#1'));
    assert.equal(again.token, first.token);
    assert.ok(!first.granted && !again.granted, 'nobody granted it');
    assert.ok(again.remainingMs < LEASE, 'what is left of the lease, which a repetition does not extend');
    await bench.free('a#1');
    assert.ok(await bench.isFree(), 'one release frees a key that was acquired twice');
  },

  'does nothing for a caller that has gone': async (bench) => {
    const { key, store } = bench;
    const command = { key, member: 'a#1', leaseMs: LEASE, withinMs: 10_000, stillWanted: () => false };
    await assert.rejects(store.acquire(command), LockUnavailableError);
    assert.deepEqual(await store.inspect(key), { status: 'free' });
  },

  'mints tokens that grow, are safe integers and tell the time of the acquisition': async (bench) => {
    let highest = 0;
    for (const member of ['a#1', 'b#1', 'c#1', 'd#1']) {
      const { token } = expectAcquired(await bench.acquire(member));
      assert.ok(Number.isSafeInteger(token) && token > highest, `${token} after ${highest}`);
      highest = token;
      await bench.release(member);
    }
    assert.ok(Math.abs(highest / 1000 - Date.now()) < 60_000, 'the clock of the store is within a minute of ours');
  },

  'never mints the numbers that are reserved for an earlier token': async (bench) => {
    let highest = 0;
    for (let n = 0; n < 50; n++) {
      const { token } = expectAcquired(await bench.acquire(`m#${n}`));
      assert.ok(token > highest + RESERVED_TOKENS, `${token} after ${highest}`);
      highest = token;
      await bench.release(`m#${n}`);
    }
  },

  'does not let a member release what another holds': async (bench) => {
    expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual(await bench.release('b#1'), { status: 'lost' });
    assert.equal(expectHeld(await bench.acquire('b#1')).holder, 'a#1');
  },

  'does not let an old token release or renew the lock': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual(await bench.release('a#1', { token: token - 1 }), { status: 'lost' });
    assert.deepEqual(await bench.renew('a#1', token - 1), { status: 'gone' });
    assert.equal(expectHeld(await bench.acquire('b#1')).token, token);
  },

  'releases with the token, and a second release finds nothing': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'released' });
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'lost' });
  },

  'keeps keys apart': async (bench) => {
    const keys = UNUSUAL_KEYS.map((key) => `${bench.key}${key}`);
    for (const [index, key] of keys.entries()) expectAcquired(await bench.acquire(`m#${index}`, { key }));
    for (const [index, key] of keys.entries())
      assert.deepEqual(await bench.release(`m#${index}`, { key }), { status: 'released' }, key);
  },
};

const UNUSUAL_KEYS = [
  '',
  ':x',
  '}{',
  '{a}b',
  'a{}b',
  '{',
  ' ',
  '"\'',
  '\n',
  '\0',
  '💰',
  '订单',
  '__proto__',
  'constructor',
  '\\',
  '\\(',
  'x'.repeat(900),
];
