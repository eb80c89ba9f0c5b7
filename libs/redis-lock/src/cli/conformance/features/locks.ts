import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, SHORT, type Answer } from '../bench.js';
import type { Feature } from '../feature.js';

/** How much two clocks may differ over a short lease, in ms. */
const DRIFT = 50;

/** How many connections ask at the same time, and how often. */
const [CONNECTIONS, ROUNDS] = [4, 20];

/** A hold of somebody else's data: no token has so few digits. */
const FOREIGN_FIELD = 'page/12';

export const locks: Feature = {
  name: 'locks',
  without: 'No lock works',
  rules: {
    'a free lock goes to the member that asks, and to the same member again': async (bench) => {
      const member = bench.member();
      const before = (await bench.wire.call('TIME')) as Answer;
      const token = await bench.take(member);
      assert.match(token, /^\d{16}$/, 'the token is not a timestamp in µs');
      assert.ok(Number(token) >= Number(before[0]) * 1e6 + Number(before[1]), 'the token is older than the lock');
      const again = await bench.acquire(member);
      assert.deepEqual(again.slice(0, 2), ['acquired', token], 'asking twice gives two tokens');
    },

    'a held lock is refused, and the reply names the holder': async (bench) => {
      const holder = bench.member();
      const token = await bench.take(holder);
      const [status, field, left, queued] = await bench.acquire(bench.member('b'));
      assert.equal(status, 'held', 'two members hold one lock');
      assert.deepEqual([field, queued], [`${holder}/${token}`, 0], 'the reply names the wrong holder');
      assert.ok(Number(left) > 0 && Number(left) <= LEASE, 'the lock has no lease');
    },

    'exactly one of many concurrent callers gets the lock': async (bench) => {
      await bench.spread(CONNECTIONS);
      for (let round = 0; round < ROUNDS; round++) {
        const members = Array.from({ length: 4 * CONNECTIONS }, () => bench.member());
        const answers = await Promise.all(members.map(async (member) => bench.acquire(member)));
        const owners = members.filter((_, index) => answers[index]?.[0] === 'acquired');
        assert.equal(owners.length, 1, 'several members hold one lock, or none: scripts have to run one after another');
        await bench.release(owners[0] ?? '', '');
      }
    },

    'tokens increase even if the clock goes back': async (bench) => {
      const ahead = Date.now() * 1_000 + 3_600_000_000;
      await bench.call('SET', 'fence', ahead, 'PX', LEASE);
      const [first, second] = [bench.member(), bench.member()];
      const token = await bench.take(first);
      assert.equal(Number(token), ahead + 1, 'a token is not above the highest');
      await bench.release(first, token);
      assert.ok(Number(await bench.take(second)) > Number(token), 'a later token is smaller');
    },

    'a renewal extends a lease, and never shortens it': async (bench) => {
      const member = bench.member();
      const owner = `${member}/${await bench.take(member)}`;
      assert.equal(await bench.run('renew', owner, 2 * LEASE), 2 * LEASE, 'the lease is not extended');
      assert.deepEqual(await bench.run('renew-all', owner, 3 * LEASE), [3 * LEASE], 'several leases are not extended');
      assert.deepEqual(
        await bench.run('batch', 'renew', 1, 2, 4 * LEASE, owner),
        [4 * LEASE],
        'a batch does not extend it',
      );
      const left = Number(await bench.run('renew', owner, SHORT));
      assert.ok(left > LEASE && Number(await bench.call('PTTL', 'lock')) > LEASE, 'the lease was shortened');
    },

    'only the owner renews and releases a lock': async (bench) => {
      const [owner, other] = [bench.member(), bench.member('b')];
      const token = await bench.take(owner);
      assert.equal(await bench.run('renew', `${other}/${token}`, LEASE), -1, 'somebody else renews the lock');
      assert.deepEqual(await bench.release(other, token), ['lost'], 'somebody else releases the lock');
      assert.deepEqual(await bench.release(owner, token), ['released'], 'the owner has lost its lock');
      assert.equal(await bench.call('EXISTS', 'lock'), 0, 'a released lock still exists');
    },

    'an unrenewed lease expires, but not early': async (bench) => {
      const from = performance.now();
      await bench.take(bench.member(), SHORT);
      const isFree = async (): Promise<boolean> => (await bench.run('inspect')) === null;
      await bench.until(isFree, 'the lock is never free again', SHORT);
      assert.ok(performance.now() - from >= SHORT - DRIFT, 'the lease ended too early');
      await bench.take(bench.member('b'));
    },

    'a command that arrives too late does nothing': async (bench) => {
      const answer = (await bench.run('acquire', bench.member(), LEASE, 1)) as Answer;
      assert.equal(answer[0], 'late', 'a late command acquires the lock');
      assert.match(String(answer[1]), /^\d{16}$/, 'the reply does not include the server time');
      assert.equal(await bench.call('EXISTS', 'lock'), 0, 'a late command leaves a lock');
    },

    'a non-integer duration never blocks a lock forever': async (bench) => {
      const member = bench.member();
      const lease = bench.run('acquire', member, 1.5, ANY_TIME);
      assert.equal(await lease.then(String, () => 'refused'), 'refused', 'such a lease is granted');
      assert.equal(await bench.call('EXISTS', 'lock'), 0, 'the lock stays closed');
      await bench.release(member, await bench.take(member), 1.5).catch(() => undefined);
      await bench.until(async () => (await bench.call('EXISTS', 'lock')) === 0, 'the cooldown never ends');
    },

    'minHold keeps a released lock closed for its time': async (bench) => {
      const member = bench.member();
      const token = await bench.take(member);
      assert.deepEqual(await bench.release(member, token, SHORT), ['kept'], 'the lock is free too early');
      const [, holder] = await bench.acquire(bench.member('b'));
      assert.equal(holder, `@rest#${member}/${token}`, 'a lock is granted during its cooldown');
      assert.equal(
        await bench.run('renew', `${member}/${token}`, LEASE),
        -1,
        'the last owner renews a lock during its cooldown',
      );
      await bench.until(async () => (await bench.call('EXISTS', 'lock')) === 0, 'the cooldown never ends', SHORT);
    },

    'unrelated data is left untouched': async (bench) => {
      await bench.call('HSET', 'lock', FOREIGN_FIELD, 1);
      await bench.call('PEXPIRE', 'lock', LEASE);
      const refused = await bench.acquire(bench.member()).catch((error: Error) => error.message);
      assert.match(String(refused), /FOREIGN KEYS\[1\]/, 'unrelated data is not reported');
      const batched = await bench.run('batch', 'acquire', 1, 3, LEASE, ANY_TIME, bench.member());
      assert.match(String(batched), /^error,.*FOREIGN KEYS\[1\]/, 'a batch does not report the error of its call');
      assert.deepEqual(await bench.call('HKEYS', 'lock'), [FOREIGN_FIELD], 'it was changed');
      const [[kind, field, , isOurs] = []] = (await bench.run('look')) as Answer[];
      assert.deepEqual(
        [kind, field, isOurs],
        ['hash', FOREIGN_FIELD, 0],
        'the inspection script reports different data',
      );
    },

    'an unknown script returns NOSCRIPT': async ({ wire }) => {
      const unknown = wire.call('EVALSHA', 'f'.repeat(40), 0).then(String, (error: Error) => error.message);
      assert.match(await unknown, /^NOSCRIPT/, 'the client cannot tell that it must send the full script');
    },

    'a server that could hold locks answers the ping': async (bench) => {
      assert.equal(await bench.run('ping'), 0, 'the ping has changed something');
      assert.equal(await bench.call('EXISTS', 'ping'), 0, 'the ping leaves a key');
    },
  },
};
