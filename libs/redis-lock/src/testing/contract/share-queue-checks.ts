import assert from 'node:assert/strict';
import { GRANT_CONFIRM_MS, RESERVED_SHARE_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectFullLease, expectHeld, LEASE, expectQueued } from './store-harness.js';
import type { Checks } from './checks.js';
import { ALL, holdersOf, namesOf, ONE, reduce, share, TWO } from './share-helpers.js';
import { sleep } from './polling.js';

/** Who waits for permits. Each check gets a client whose inbox is open. */
export const shareQueueChecks: Checks = {
  'lets nobody pass by a member that waits for more permits': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1', { share: TWO }));
    const [big, small] = [client.member(), client.member()];
    expectQueued(await bench.acquire(big, { share: TWO, queue: {} }));
    expectHeld(await bench.acquire('passing#1', { share: ONE }));
    const behind = expectQueued(await bench.acquire(small, { share: ONE, queue: {} }));
    assert.equal(behind.queued, 2);
    await bench.release('a#1', { share: TWO });
    assert.deepEqual(await namesOf(bench), [big, small].sort(), 'both have room then');
    const told = [await client.waitForGrant(1), await client.waitForGrant(2)];
    assert.deepEqual(
      told.map(({ key, member, share: granted }) => [key, member, granted?.permits]),
      [
        [bench.key, big, 2],
        [bench.key, small, 1],
      ],
    );
    const [first = Infinity, second = 0] = told.map(({ token }) => token);
    assert.ok(second > first + RESERVED_SHARE_TOKENS, 'tokens grow');
    await client.expectGrantCount(2);
  },

  'voids a share that was granted and not confirmed, and keeps one that was': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1', { share: ALL }));
    const [confirms, vanishes, vanished] = [client.member(), (await bench.client()).member(), client.member()];
    for (const member of [confirms, vanishes]) expectQueued(await bench.acquire(member, { share: ONE, queue: {} }));
    await bench.release('a#1', { share: ALL });
    const { token } = await client.waitForGrant();
    const known = expectAcquired(await bench.acquire(confirms, { share: ONE }));
    assert.ok(known.token === token && known.granted === true && known.remainingMs <= GRANT_CONFIRM_MS);
    assert.equal((await bench.renew(confirms, token, LEASE, ONE)).status, 'renewed');
    assert.equal(expectAcquired(await bench.acquire(confirms, { share: ONE })).granted ?? false, false);
    expectQueued(await bench.acquire(vanished, { share: ALL, queue: {} }));
    await sleep(GRANT_CONFIRM_MS + 100);
    assert.deepEqual(await namesOf(bench), [confirms]);
    assert.deepEqual(await bench.release(vanishes, { share: ONE }), { status: 'lost' });
    assert.equal((await holdersOf(bench)).queued, 1, 'other instances wait on');
  },

  'leaves a holder with one permit, and grants the others': async (bench, client) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { share: ALL }));
    const member = client.member();
    expectQueued(await bench.acquire(member, { share: TWO, queue: {} }));
    assert.equal(await reduce(bench, 'a#1', token + 1, ALL), false, 'that is no holder');
    for (let times = 0; times < 2; times++) assert.equal(await reduce(bench, 'a#1', token, ALL), true);
    const grant = await client.waitForGrant();
    assert.equal(grant.member, member);
    assert.equal((await bench.renew(member, grant.token, LEASE, TWO)).status, 'renewed', 'else it would soon be void');
    assert.equal((await holdersOf(bench)).permits, 3);
    for (const each of [ALL, ONE]) assert.equal((await bench.renew('a#1', token, LEASE, each)).status, 'renewed');
    assert.deepEqual(await bench.release('a#1', { token, share: ALL }), { status: 'released' });
    assert.equal(await reduce(bench, 'a#1', token, ALL), false);
    assert.deepEqual(await namesOf(bench), [member]);
  },

  'judges each member by its own limit, the one of its last question': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1', { share: share(1, 1) }));
    const member = client.member();
    const { arrival } = expectQueued(await bench.acquire(member, { share: share(1, 1), queue: {} })).place;
    expectFullLease(await bench.acquire(member, { share: TWO, queue: { arrival } }));
    expectHeld(await bench.acquire('b#1', { share: share(1, 2) }));
  },

  'serves who waited for permits behind a member that leaves': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1', { share: TWO }));
    const [big, small] = [client.member(), client.member()];
    expectQueued(await bench.acquire(big, { share: ALL, queue: {} }));
    expectQueued(await bench.acquire(small, { share: ONE, queue: {} }));
    assert.deepEqual(await bench.release(big, { share: ALL }), { status: 'lost' });
    assert.equal((await client.waitForGrant()).member, small);
    assert.deepEqual(await namesOf(bench), ['a#1', small].sort());
  },
};

/** For stores that see who is listening. */
export const shareListeningChecks: Checks = {
  'passes over members that wait for permits and do not listen': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1', { share: ALL }));
    const [deaf, member] = [bench.closedClient().member(), client.member()];
    expectQueued(await bench.acquire(deaf, { share: ALL, queue: {} }));
    expectQueued(await bench.acquire(member, { share: ONE, queue: {} }));
    await bench.release('a#1', { share: ALL });
    assert.deepEqual(await namesOf(bench), [member]);
    assert.equal((await holdersOf(bench)).queued, 0);
  },
};
