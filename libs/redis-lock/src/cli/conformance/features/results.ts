import assert from 'node:assert/strict';
import { LEASE } from '../bench.js';
import type { Feature } from '../feature.js';

export const results: Feature = {
  name: 'stored results',
  without: 'Idempotent calls fail',
  rules: {
    'the owner of a lock stores a result with an expiry': async (bench) => {
      const member = bench.member();
      const owner = `${member}/${await bench.take(member)}`;
      assert.equal(await bench.run('read-result'), null, 'a result exists before one is stored');
      assert.equal(await bench.run('store-result', owner, '"paid"', LEASE), 1, "the owner can't store a result");
      assert.equal(await bench.run('read-result'), '"paid"', 'a different result is returned');
      const left = Number(await bench.call('PTTL', 'answer'));
      assert.ok(left > 0 && left <= LEASE, 'the result never expires');
    },

    'whoever has lost the lock stores nothing': async (bench) => {
      const [former, owner] = [bench.member(), bench.member('b')];
      const token = await bench.take(former);
      await bench.release(former, token);
      await bench.take(owner);
      assert.equal(await bench.run('store-result', `${former}/${token}`, '1', LEASE), 0, 'a late result is stored');
      assert.equal(await bench.run('read-result'), null, 'a late result is stored');
    },
  },
};

export const fencedWrites: Feature = {
  name: 'fenced writes',
  without: 'fencedSet(), fencedDel() and locks.fence() fail',
  rules: {
    'a write with an older token is refused': async (bench) => {
      const write = async (token: number, value: string): Promise<unknown> =>
        bench.run('fenced-write', token, LEASE, LEASE, value);
      assert.equal(await write(20, 'new'), null, 'the latest holder is refused');
      assert.equal(await write(10, 'old'), '20', 'a former holder writes');
      assert.equal(await bench.call('GET', 'value'), 'new', 'a former holder has written');
    },

    'the highest token seen is stored with an expiry': async (bench) => {
      assert.equal(await bench.run('fence', 20, LEASE), '20', 'a token is refused');
      assert.equal(await bench.run('fence', 10, LEASE), '20', 'an older token is accepted');
      const left = Number(await bench.call('PTTL', 'highest'));
      assert.ok(left > 0 && left <= LEASE, 'the token never expires');
    },
  },
};
