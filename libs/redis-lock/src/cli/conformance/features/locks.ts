import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, SHORT_LEASE, type Reply } from '../test-lock.js';
import type { Feature } from '../feature.js';

/** The tolerated clock drift over a short lease, in ms. */
const DRIFT = 50;

/** How many connections compete for the lock, and in how many rounds. */
const [CONNECTIONS, ROUNDS] = [4, 20];

/** A hash field from unrelated data. It resembles a hold, but no token has so few digits. */
const FOREIGN_FIELD = 'page/12';

export const locks: Feature = {
  name: 'locks',
  without: 'No lock works',
  rules: {
    'a free lock goes to the member that asks, and to the same member again': async (lock) => {
      const member = lock.member();
      const before = (await lock.connection.call('TIME')) as Reply;
      const token = await lock.acquireFree(member);
      assert.match(token, /^\d{16}$/, 'the token is not a timestamp in µs');
      assert.ok(Number(token) >= Number(before[0]) * 1e6 + Number(before[1]), 'the token is older than the lock');
      const again = await lock.acquire(member);
      assert.deepEqual(again.slice(0, 2), ['acquired', token], 'asking twice gives two tokens');
    },

    'a held lock is refused, and the reply names the holder': async (lock) => {
      const holder = lock.member();
      const token = await lock.acquireFree(holder);
      const [status, field, left, queued] = await lock.acquire(lock.member('b'));
      assert.equal(status, 'held', 'two members hold one lock');
      assert.deepEqual([field, queued], [`${holder}/${token}`, 0], 'the reply names the wrong holder');
      assert.ok(Number(left) > 0 && Number(left) <= LEASE, 'the lock has no lease');
    },

    'exactly one of many concurrent callers gets the lock': async (lock) => {
      await lock.spreadOverConnections(CONNECTIONS);
      for (let round = 0; round < ROUNDS; round++) {
        const members = Array.from({ length: 4 * CONNECTIONS }, () => lock.member());
        const replies = await Promise.all(members.map(async (member) => lock.acquire(member)));
        const owners = members.filter((_, index) => replies[index]?.[0] === 'acquired');
        assert.equal(owners.length, 1, 'several members hold one lock, or none: scripts have to run one after another');
        await lock.release(owners[0] ?? '', '');
      }
    },

    'tokens increase even if the clock goes back': async (lock) => {
      const ahead = Date.now() * 1_000 + 3_600_000_000;
      await lock.call('SET', 'fence', ahead, 'PX', LEASE);
      const [first, second] = [lock.member(), lock.member()];
      const token = await lock.acquireFree(first);
      assert.equal(Number(token), ahead + 1, 'a token is not above the highest');
      await lock.release(first, token);
      assert.ok(Number(await lock.acquireFree(second)) > Number(token), 'a later token is smaller');
    },

    'a renewal extends a lease, and never shortens it': async (lock) => {
      const member = lock.member();
      const owner = `${member}/${await lock.acquireFree(member)}`;
      assert.equal(await lock.run('renew', owner, 2 * LEASE), 2 * LEASE, 'the lease is not extended');
      assert.deepEqual(await lock.run('renew-all', owner, 3 * LEASE), [3 * LEASE], 'several leases are not extended');
      assert.deepEqual(
        await lock.run('batch', 'renew', 1, 2, 4 * LEASE, owner),
        [4 * LEASE],
        'a batch does not extend it',
      );
      const left = Number(await lock.run('renew', owner, SHORT_LEASE));
      assert.ok(left > LEASE && Number(await lock.call('PTTL', 'lock')) > LEASE, 'the lease was shortened');
    },

    'only the owner renews and releases a lock': async (lock) => {
      const [owner, other] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(owner);
      assert.equal(await lock.run('renew', `${other}/${token}`, LEASE), -1, 'somebody else renews the lock');
      assert.deepEqual(await lock.release(other, token), ['lost'], 'somebody else releases the lock');
      assert.deepEqual(await lock.release(owner, token), ['released'], 'the owner has lost its lock');
      assert.equal(await lock.call('EXISTS', 'lock'), 0, 'a released lock still exists');
    },

    'an unrenewed lease expires, but not early': async (lock) => {
      const from = performance.now();
      await lock.acquireFree(lock.member(), SHORT_LEASE);
      const isFree = async (): Promise<boolean> => (await lock.run('inspect')) === null;
      await lock.waitUntil(isFree, 'the lock is never free again', SHORT_LEASE);
      assert.ok(performance.now() - from >= SHORT_LEASE - DRIFT, 'the lease ended too early');
      await lock.acquireFree(lock.member('b'));
    },

    'a command that arrives too late does nothing': async (lock) => {
      const reply = (await lock.run('acquire', lock.member(), LEASE, 1)) as Reply;
      assert.equal(reply[0], 'late', 'a late command acquires the lock');
      assert.match(String(reply[1]), /^\d{16}$/, 'the reply does not include the server time');
      assert.equal(await lock.call('EXISTS', 'lock'), 0, 'a late command leaves a lock');
    },

    'a non-integer duration never blocks a lock forever': async (lock) => {
      const member = lock.member();
      const lease = lock.run('acquire', member, 1.5, ANY_TIME);
      assert.equal(await lease.then(String, () => 'refused'), 'refused', 'such a lease is granted');
      assert.equal(await lock.call('EXISTS', 'lock'), 0, 'the lock stays closed');
      await lock.release(member, await lock.acquireFree(member), 1.5).catch(() => undefined);
      await lock.waitUntil(async () => (await lock.call('EXISTS', 'lock')) === 0, 'the cooldown never ends');
    },

    'minHold keeps a released lock closed for its time': async (lock) => {
      const member = lock.member();
      const token = await lock.acquireFree(member);
      assert.deepEqual(await lock.release(member, token, SHORT_LEASE), ['kept'], 'the lock is free too early');
      const [, holder] = await lock.acquire(lock.member('b'));
      assert.equal(holder, `@rest#${member}/${token}`, 'a lock is granted during its cooldown');
      assert.equal(
        await lock.run('renew', `${member}/${token}`, LEASE),
        -1,
        'the last owner renews a lock during its cooldown',
      );
      await lock.waitUntil(
        async () => (await lock.call('EXISTS', 'lock')) === 0,
        'the cooldown never ends',
        SHORT_LEASE,
      );
    },

    'unrelated data is left untouched': async (lock) => {
      await lock.call('HSET', 'lock', FOREIGN_FIELD, 1);
      await lock.call('PEXPIRE', 'lock', LEASE);
      const refused = await lock.acquire(lock.member()).catch((error: Error) => error.message);
      assert.match(String(refused), /FOREIGN KEYS\[1\]/, 'unrelated data is not reported');
      const batched = await lock.run('batch', 'acquire', 1, 3, LEASE, ANY_TIME, lock.member());
      assert.match(String(batched), /^error,.*FOREIGN KEYS\[1\]/, 'a batch does not report the error of its call');
      assert.deepEqual(await lock.call('HKEYS', 'lock'), [FOREIGN_FIELD], 'it was changed');
      const [[kind, field, , isOurs] = []] = (await lock.run('look')) as Reply[];
      assert.deepEqual(
        [kind, field, isOurs],
        ['hash', FOREIGN_FIELD, 0],
        'the inspection script reports different data',
      );
    },

    'an unknown script returns NOSCRIPT': async ({ connection }) => {
      const unknown = connection.call('EVALSHA', 'f'.repeat(40), 0).then(String, (error: Error) => error.message);
      assert.match(await unknown, /^NOSCRIPT/, 'the client cannot tell that it must send the full script');
    },

    'a server that could hold locks answers the ping': async (lock) => {
      assert.equal(await lock.run('ping'), 0, 'the ping has changed something');
      assert.equal(await lock.call('EXISTS', 'ping'), 0, 'the ping leaves a key');
    },
  },
};
