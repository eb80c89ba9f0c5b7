import assert from 'node:assert/strict';
import { GRANT_CONFIRM_MS, RESERVED_SHARE_TOKENS } from '../../store/lock-store.js';
import { expectAcquired, expectFullLease, expectHeld, LEASE, expectQueued, type Checks } from './store-harness.js';
import { ALL, holdersOf, namesOf, ONE, reduce, share, TWO } from './share-helpers.js';
import { sleep } from '../../shared/time.js';

/** Checks of the queue for permits. Each check gets a client whose inbox is open. */
export const shareQueueChecks: Checks = {
  'lets no member overtake a waiter that needs more permits': async (harness, client) => {
    expectAcquired(await harness.acquire('a#1', { share: TWO }));
    const [big, small] = [client.member(), client.member()];
    expectQueued(await harness.acquire(big, { share: TWO, queue: {} }));
    expectHeld(await harness.acquire('passing#1', { share: ONE }));
    const behind = expectQueued(await harness.acquire(small, { share: ONE, queue: {} }));
    assert.equal(behind.queued, 2);
    await harness.release('a#1', { share: TWO });
    assert.deepEqual(await namesOf(harness), [big, small].sort(), 'both waiters fit after the release');
    const grants = [await client.waitForGrant(1), await client.waitForGrant(2)];
    assert.deepEqual(
      grants.map(({ key, member, share: granted }) => [key, member, granted?.permits]),
      [
        [harness.key, big, 2],
        [harness.key, small, 1],
      ],
    );
    const [first = Infinity, second = 0] = grants.map(({ token }) => token);
    assert.ok(second > first + RESERVED_SHARE_TOKENS, 'tokens grow');
    await client.expectGrantCount(2);
  },

  'expires an unconfirmed share, and keeps a confirmed one': async (harness, client) => {
    expectAcquired(await harness.acquire('a#1', { share: ALL }));
    const [confirms, vanishes, vanished] = [client.member(), (await harness.client()).member(), client.member()];
    for (const member of [confirms, vanishes]) expectQueued(await harness.acquire(member, { share: ONE, queue: {} }));
    await harness.release('a#1', { share: ALL });
    const { token } = await client.waitForGrant();
    const known = expectAcquired(await harness.acquire(confirms, { share: ONE }));
    assert.ok(known.token === token && known.granted === true && known.remainingMs <= GRANT_CONFIRM_MS);
    assert.equal((await harness.renew(confirms, token, LEASE, ONE)).status, 'renewed');
    assert.equal(expectAcquired(await harness.acquire(confirms, { share: ONE })).granted ?? false, false);
    expectQueued(await harness.acquire(vanished, { share: ALL, queue: {} }));
    await sleep(GRANT_CONFIRM_MS + 100);
    assert.deepEqual(await namesOf(harness), [confirms]);
    assert.deepEqual(await harness.release(vanishes, { share: ONE }), { status: 'lost' });
    assert.equal((await holdersOf(harness)).queued, 1, 'waiters of other instances stay queued');
  },

  'reduces a holder to one permit, and grants the others': async (harness, client) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { share: ALL }));
    const member = client.member();
    expectQueued(await harness.acquire(member, { share: TWO, queue: {} }));
    assert.equal(await reduce(harness, 'a#1', token + 1, ALL), false, 'a wrong token reduces nothing');
    for (let times = 0; times < 2; times++) assert.equal(await reduce(harness, 'a#1', token, ALL), true);
    const grant = await client.waitForGrant();
    assert.equal(grant.member, member);
    assert.equal(
      (await harness.renew(member, grant.token, LEASE, TWO)).status,
      'renewed',
      'the renewal confirms the grant',
    );
    assert.equal((await holdersOf(harness)).permits, 3);
    for (const each of [ALL, ONE]) assert.equal((await harness.renew('a#1', token, LEASE, each)).status, 'renewed');
    assert.deepEqual(await harness.release('a#1', { token, share: ALL }), { status: 'released' });
    assert.equal(await reduce(harness, 'a#1', token, ALL), false);
    assert.deepEqual(await namesOf(harness), [member]);
  },

  'applies the limit from the latest acquire of each member': async (harness, client) => {
    expectAcquired(await harness.acquire('a#1', { share: share(1, 1) }));
    const member = client.member();
    const { arrival } = expectQueued(await harness.acquire(member, { share: share(1, 1), queue: {} })).place;
    expectFullLease(await harness.acquire(member, { share: TWO, queue: { arrival } }));
    expectHeld(await harness.acquire('b#1', { share: share(1, 2) }));
  },

  'grants permits to the waiters behind one that leaves': async (harness, client) => {
    expectAcquired(await harness.acquire('a#1', { share: TWO }));
    const [big, small] = [client.member(), client.member()];
    expectQueued(await harness.acquire(big, { share: ALL, queue: {} }));
    expectQueued(await harness.acquire(small, { share: ONE, queue: {} }));
    assert.deepEqual(await harness.release(big, { share: ALL }), { status: 'lost' });
    assert.equal((await client.waitForGrant()).member, small);
    assert.deepEqual(await namesOf(harness), ['a#1', small].sort());
  },
};

/** For stores that can detect whether an inbox is open. */
export const shareListeningChecks: Checks = {
  'skips waiters for permits whose inbox is closed': async (harness, client) => {
    expectAcquired(await harness.acquire('a#1', { share: ALL }));
    const [unsubscribed, member] = [harness.closedClient().member(), client.member()];
    expectQueued(await harness.acquire(unsubscribed, { share: ALL, queue: {} }));
    expectQueued(await harness.acquire(member, { share: ONE, queue: {} }));
    await harness.release('a#1', { share: ALL });
    assert.deepEqual(await namesOf(harness), [member]);
    assert.equal((await holdersOf(harness)).queued, 0);
  },
};
