import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, UNCOUNTED } from '../test-lock.js';
import type { Feature } from '../feature.js';

export const results: Feature = {
  name: 'stored results',
  without: 'Idempotent calls fail',
  rules: {
    'the owner of a lock stores a result with an expiry': async (lock) => {
      const member = lock.member();
      const owner = `${member}/${await lock.acquireFree(member)}`;
      assert.equal(await lock.run('read-result'), null, 'a result exists before one is stored');
      assert.equal(await lock.run('store-result', owner, '"paid"', LEASE), 1, "the owner can't store a result");
      assert.equal(await lock.run('read-result'), '"paid"', 'a different result is returned');
      const left = Number(await lock.call('PTTL', 'answer'));
      assert.ok(left > 0 && left <= LEASE, 'the result never expires');
    },

    'whoever has lost the lock stores nothing': async (lock) => {
      const [former, owner] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(former);
      await lock.release(former, token);
      await lock.acquireFree(owner);
      assert.equal(await lock.run('store-result', `${former}/${token}`, '1', LEASE), 0, 'a late result is stored');
      assert.equal(await lock.run('read-result'), null, 'a late result is stored');
    },

    'a claim takes the lock, unless a result is stored': async (lock) => {
      const member = lock.member();
      const token = String(await lock.run('claim', member, LEASE, ANY_TIME));
      assert.deepEqual(await lock.holder(), [member, token], 'a free lock is refused');
      await lock.run('store-result', `${member}/${token}`, '"paid"', LEASE);
      await lock.release(member, token);
      const repeat = await lock.run('claim', lock.member('b'), LEASE, ANY_TIME);
      assert.deepEqual(repeat, ['answered', '"paid"'], 'finished work would run again');
      assert.equal(await lock.call('EXISTS', 'lock'), 0, 'a repeat takes the lock');
    },

    'finishing stores the result, and releases the lock unless a member waits': async (lock) => {
      const [first, second] = [lock.member(), lock.member()];
      assert.equal(await lock.run('finish', `${first}/${await lock.acquireFree(first)}`, '1', LEASE), 2, 'it fails');
      assert.equal(await lock.run('read-result'), '1', 'the result is not stored');
      const token = await lock.acquireFree(second);
      await lock.queue(lock.member('b'), UNCOUNTED);
      assert.equal(await lock.run('finish', `${second}/${token}`, '2', LEASE), 1, 'a waiter would not get its grant');
      assert.deepEqual(await lock.holder(), [second, token], 'the lock is released too early');
    },
  },
};

export const fencedWrites: Feature = {
  name: 'fenced writes',
  without: 'fencedSet(), fencedDel() and locks.fence() fail',
  rules: {
    'a write with an older token is refused': async (lock) => {
      const write = async (token: number, value: string): Promise<unknown> =>
        lock.run('fenced-write', token, LEASE, LEASE, value);
      assert.equal(await write(20, 'new'), null, 'the latest holder is refused');
      assert.equal(await write(10, 'old'), '20', 'a former holder writes');
      assert.equal(await lock.call('GET', 'value'), 'new', 'a former holder has written');
    },

    'the highest token seen is stored with an expiry': async (lock) => {
      assert.equal(await lock.run('fence', 20, LEASE), '20', 'a token is refused');
      assert.equal(await lock.run('fence', 10, LEASE), '20', 'an older token is accepted');
      const left = Number(await lock.call('PTTL', 'highest'));
      assert.ok(left > 0 && left <= LEASE, 'the token never expires');
    },
  },
};
