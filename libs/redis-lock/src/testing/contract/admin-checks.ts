import assert from 'node:assert/strict';
import type { ForceReply, LockDescription } from '../../store/lock-store.js';
import { expectAcquired, expectHeld, LEASE, type StoreHarness } from './store-harness.js';
import type { Checks } from './checks.js';

const LIMIT = 3;

/** What people see of the locks, and what they can take away. */
export const adminChecks: Checks = {
  'describes a key that is free, held, or closed by minHold': async (bench) => {
    const free = await describe(bench);
    assert.deepEqual([free.key, free.holders, free.queued, free.restMs], [bench.key, [], 0, undefined]);
    const { token } = expectAcquired(await bench.acquire('a#1'));
    const [holder, ...others] = (await describe(bench)).holders;
    assert.deepEqual([holder?.member, holder?.token, holder?.confirmed, others], ['a#1', token, true, []]);
    assert.ok(isLease(holder?.remainingMs), 'it says what is left of the lease');
    assert.deepEqual(await bench.release('a#1', { token, minHoldMs: LEASE }), { status: 'kept' });
    const resting = await describe(bench);
    assert.deepEqual(resting.holders, [], 'nobody works under it any more');
    assert.ok(isLease(resting.restMs), 'it says how long the key rests');
  },

  'lists each lock that matches once, on pages that are no longer than asked for': async (bench) => {
    const keys = Array.from({ length: 7 }, (_, n) => `${bench.key}:{${n}}`);
    for (const key of [...keys, `${bench.key}:10`, 'another']) expectAcquired(await bench.acquire('a#1', { key }));
    const found: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await bench.admin.list({ match: `${bench.key}:{?}*`, limit: 2, cursor });
      assert.ok(page.locks.length <= 2, 'a page is no longer than asked for');
      for (const { key, holders } of page.locks) if (holders[0]?.member === 'a#1') found.push(key);
      cursor = page.cursor;
      assert.match(cursor ?? '', /^[\w.~-]*$/, 'a cursor survives a URL');
    } while (cursor !== undefined);
    assert.deepEqual(found.sort(), keys);
  },

  'refuses a cursor that is none': async (bench) => {
    const asked = async (): Promise<unknown> => bench.admin.list({ limit: 1, cursor: 'none' });
    await assert.rejects(asked, { code: 'LOCK_ARGUMENT' });
  },

  'takes a lock away from its holder, who can neither renew nor release it': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    const { released, removed, reopened } = await force(bench);
    assert.deepEqual(
      [released.map((each) => [each.member, each.token]), removed, reopened],
      [[['a#1', token]], [], false],
    );
    assert.ok(await bench.isFree());
    assert.deepEqual(await bench.renew('a#1', token), { status: 'gone' });
    expectAcquired(await bench.acquire('b#1'));
    assert.deepEqual(await bench.release('a#1', { token }), { status: 'lost' });
    assert.equal((await bench.holder()).holder, 'b#1');
  },

  'takes a lock away from nobody but the member that is named': async (bench) => {
    expectAcquired(await bench.acquire('a#1'));
    assert.deepEqual((await force(bench, 'b#1')).released, []);
    assert.equal((await bench.holder()).holder, 'a#1');
    assert.equal((await force(bench, 'a#1')).released.length, 1);
    assert.ok(await bench.isFree());
  },

  'opens a key that rests': async (bench) => {
    expectAcquired(await bench.acquire('a#1'));
    await bench.release('a#1', { minHoldMs: LEASE });
    const { released, reopened } = await force(bench);
    assert.deepEqual([released, reopened], [[], true]);
    assert.ok(await bench.isFree());
  },
};

/** For stores with a queue. Each check gets a client whose inbox is open. */
export const adminQueueChecks: Checks = {
  'describes who waits, in order': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1'));
    const members = [client.member(), client.member()];
    const arrivals: number[] = [];
    for (const member of members) arrivals.push((await bench.enqueue(member)).place.arrival);
    const { waiters, queued } = await describe(bench);
    assert.deepEqual([waiters.map(({ member }) => member), queued], [members, 2]);
    assert.deepEqual(
      waiters.map(({ since }) => since),
      arrivals.map((arrival) => Math.floor(arrival / 1_000)),
      'the arrival number is a time',
    );
  },

  'grants a lock that is taken away to the next in the queue, and tells both': async (bench, client) => {
    const [first, next] = [client.member(), client.member()];
    expectAcquired(await bench.acquire(first));
    await bench.enqueue(next);
    const { released } = await force(bench);
    assert.deepEqual(
      released.map(({ member, told }) => [member, told]),
      [[first, true]],
    );
    assert.equal((await client.waitForGrant()).member, next);
    assert.equal((await bench.holder()).holder, next);
    assert.deepEqual(await client.waitForForcedNotice(), {
      key: bench.key,
      member: first,
      by: 'the contract',
      wasQueued: false,
    });
  },

  'removes a waiting member that is named, and tells it': async (bench, client) => {
    expectAcquired(await bench.acquire('a#1'));
    const [first, next] = [client.member(), client.member()];
    for (const member of [first, next]) await bench.enqueue(member);
    const { released, removed } = await force(bench, first);
    assert.deepEqual([released, removed], [[], [first]]);
    const { member, wasQueued } = await client.waitForForcedNotice();
    assert.deepEqual([member, wasQueued], [first, true]);
    assert.equal((await bench.holder()).holder, 'a#1');
    await bench.free('a#1');
    assert.equal((await client.waitForGrant()).member, next);
  },
};

/** For stores with shares. */
export const adminShareChecks: Checks = {
  'describes all who share a lock, and takes away what one of them has': async (bench) => {
    const share = (permits: number): { share: { permits: number; limit: number } } => ({
      share: { permits, limit: LIMIT },
    });
    expectAcquired(await bench.acquire('a#1', share(1)));
    expectAcquired(await bench.acquire('b#1', share(2)));
    const { holders, limit } = await describe(bench);
    const permits = holders.map((holder) => `${holder.member}: ${holder.permits}`).sort();
    assert.deepEqual([permits, limit], [['a#1: 1', 'b#1: 2'], LIMIT]);
    assert.equal((await force(bench, 'b#1')).released[0]?.member, 'b#1');
    expectHeld(await bench.acquire('c#1', share(3)));
    expectAcquired(await bench.acquire('c#1', share(2)));
    assert.equal((await force(bench)).released.length, 2);
    assert.ok(await bench.isFree());
  },
};

/** For stores whose locks can be joined. */
export const adminJoinChecks: Checks = {
  'describes all who have joined a lock, and takes it away from one or from all': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    for (const member of ['b#1', 'c#1']) await bench.join(member, token);
    assert.deepEqual(membersOf(await describe(bench)), ['a#1', 'b#1', 'c#1']);
    assert.equal((await force(bench, 'b#1')).released.length, 1);
    assert.deepEqual(membersOf(await describe(bench)), ['a#1', 'c#1']);
    assert.deepEqual(await bench.renew('b#1', token), { status: 'gone' });
    assert.equal((await force(bench)).released.length, 2);
    assert.ok(await bench.isFree());
  },

  'says that a lock was handed off, and opens it': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await bench.handOff('a#1', token, LEASE);
    const { handedOff, holders } = await describe(bench);
    assert.deepEqual([handedOff, holders], [true, []]);
    assert.equal((await force(bench)).reopened, true);
    assert.ok(await bench.isFree());
  },
};

async function describe({ admin, key }: StoreHarness): Promise<LockDescription> {
  return admin.describe(key);
}

async function force({ admin, key }: StoreHarness, member?: string): Promise<ForceReply> {
  return admin.force({ key, member, by: 'the contract' });
}

function membersOf({ holders }: LockDescription): string[] {
  return holders.map(({ member }) => member).sort();
}

function isLease(ms = 0): boolean {
  return ms > LEASE - 5_000 && ms <= LEASE;
}
