import { describe, expect, test } from '@jest/globals';
import type { AcquireReply } from 'nestjs-redis-lock/store';
import { MemoryFixture, outcomeOf } from '../../../../../test/support/fixtures/memory-fixture.js';
import { sleep } from '../../../../../test/support/doubles/link.js';

describe('A contender', () => {
  const fixture = MemoryFixture.use();
  const key = 'order';

  describe('that gets no reply, or a late one,', () => {
    test('retries as the same member, so that one release frees the lock', async () => {
      const { client, link } = fixture.client();
      link.faults.lostReplies = 1;
      const caller = outcomeOf(client.acquire(key));
      await fixture.pass(100);
      const [first, second] = link.acquires;
      expect(second?.member).toBe(first?.member);
      expect(await fixture.store.inspect(key)).toMatchObject({ token: caller.value?.fencingToken });
      expect(await caller.value?.release()).toBe('released');
      await fixture.expectFree();
    });

    test('sends a second release after its caller has gone, since the acquire may have run after the first', async () => {
      const { client, link } = fixture.client();
      link.next('acquire', async (carryOut) => sleep(500).then(carryOut));
      const caller = outcomeOf(client.acquire(key, { wait: 200 }));
      await fixture.pass(300);
      expect(caller.error).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
      expect(link.releases).toHaveLength(1);
      await fixture.pass(300);
      const { member } = link;
      expect(link.releases).toMatchObject([{ member }, { member }]);
      await fixture.expectFree();
    });

    test.each([
      ['5 s', 5_000],
      ['2 minutes', 120_000],
    ])('keeps its lock and its deadline when the late reply has a lease of %s', async (_, remainingMs) => {
      const { client, link } = fixture.client();
      link.next('acquire', async (carryOut) => {
        const reply = await carryOut();
        await sleep(3_000);
        return { ...reply, remainingMs };
      });
      const caller = outcomeOf(client.acquire(key, { ttl: '1m' }));
      await fixture.pass(3_000);
      expect(caller.value?.held).toBe(true);
      expect(caller.value?.remaining).toBeGreaterThan(56_000);
      expect(caller.value?.remaining).toBeLessThan(58_000);
    });

    const LATER = { token: Number.MAX_SAFE_INTEGER, remainingMs: 60_000 };
    const OTHERS = { ...LATER, status: 'held', holder: 'another#1', heldSince: 0, queued: 0 } as const;

    test.each<[string, AcquireReply]>([
      ['that it acquired the lock again', { ...LATER, status: 'acquired' }],
      ['that another holder has it now', OTHERS],
    ])('loses its lock when the late reply says %s', async (_, reply) => {
      const { client, link } = fixture.client();
      link.next('acquire', async () => sleep(3_000).then(() => reply));
      const caller = outcomeOf(client.acquire(key));
      await fixture.pass(2_000);
      expect(caller.value?.held).toBe(true);
      await fixture.pass(2_000);
      expect(caller.value?.lost).toMatchObject({ reason: 'taken' });
      await fixture.expectFree();
    });

    test('keeps its lock when the late reply names an earlier holder', async () => {
      const { client, link } = fixture.client();
      link.next('acquire', async () => sleep(3_000).then(() => ({ ...OTHERS, token: 1 })));
      const caller = outcomeOf(client.acquire(key));
      await fixture.pass(4_000);
      expect(caller.value?.held).toBe(true);
    });

    test('counts its lease from when the command was sent, not from the reply', async () => {
      const { client, link } = fixture.client({ commandTimeout: '5s' });
      Object.assign(link.faults, { lateReplies: 2, byMs: 800 });
      const caller = outcomeOf(client.acquire(key, { ttl: '3s', renew: false }));
      await fixture.pass(800);
      expect(caller.value?.remaining).toBeLessThanOrEqual(2_200);
      await fixture.pass(1_000);
      const extended = outcomeOf(caller.value?.extend() ?? Promise.reject(new Error('nobody got it')));
      await fixture.pass(800);
      expect(extended.value).toBeLessThanOrEqual(2_200);
      expect(extended.value).toBeGreaterThan(2_000);
    });

    test('checks a lease that had expired when the reply arrived, and acquires the lock again', async () => {
      const { client, link } = fixture.client();
      Object.assign(link.faults, { lateReplies: 1, byMs: 600 });
      const caller = outcomeOf(client.acquire(key, { ttl: 500 }));
      await fixture.pass(590);
      expect(link.renewals).toEqual([]);
      await fixture.pass(20);
      const [first, second] = link.acquires;
      expect(link.renewals).toMatchObject([{ member: first?.member }]);
      expect(second?.member).not.toBe(first?.member);
      expect(caller.value?.held).toBe(true);
    });
  });

  describe('that receives no grant', () => {
    test('polls every 1.5 s, and keeps its place', async () => {
      const { link } = await fixture.waiting(key);
      const before = link.acquires.length;
      await fixture.pass(4_500);
      const polls = link.acquires.slice(before);
      expect(polls).toHaveLength(3);
      expect(new Set(polls.map(({ member, queue }) => `${member} ${queue?.arrival}`)).size).toBe(1);
      expect(polls[0]?.queue?.arrival).toBeGreaterThan(0);
    });

    test.each(['this process', 'another one'])(
      'has its whole lease left when it acquires from %s after a wait longer than the lease',
      async (who) => {
        const { client } = fixture.client();
        const theirs = who === 'this process' ? await client.acquire(key) : await fixture.heldElsewhere(key);
        const caller = outcomeOf(client.acquire(key, { ttl: '2s', wait: '1h' }));
        await fixture.pass(10_000);
        await theirs.release();
        await fixture.pass(1);
        expect(caller.value?.remaining).toBeGreaterThan(1_900);
      },
    );

    test("polls when the holder's lease expires", async () => {
      await fixture.store.acquire({ key, member: 'dead#1', leaseMs: 400, withinMs: 1_000 });
      const caller = outcomeOf(fixture.client().client.acquire(key));
      await fixture.pass(399);
      expect(caller.value).toBeUndefined();
      await fixture.pass(15);
      expect(caller.value?.held).toBe(true);
    });
  });

  describe('whose caller has gone', () => {
    test('retries leaving the queue until the store replies', async () => {
      await fixture.heldElsewhere(key);
      const { client, link } = fixture.client();
      const caller = outcomeOf(client.acquire(key, { ttl: 300, wait: 100 }));
      // Another client keeps the queue alive, so nothing in it expires by itself.
      outcomeOf(fixture.client().client.acquire(key, { wait: '1h' }));
      await fixture.pass(50);
      expect(await fixture.store.inspect(key)).toMatchObject({ queued: 2 });
      link.faults.lostCommands = Infinity;
      await fixture.pass(51);
      expect(caller.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
      await fixture.pass(10_000);
      expect(await fixture.store.inspect(key)).toMatchObject({ queued: 2 });
      link.repair();
      await fixture.pass(1_000);
      expect(await fixture.store.inspect(key)).toMatchObject({ queued: 1 });
    });

    test('continues for the next caller, and extends a lease that is too short before the work starts', async () => {
      const { client, link } = fixture.client();
      Object.assign(link.faults, { lateReplies: 1, byMs: 300 });
      const first = outcomeOf(client.acquire(key, { ttl: '1s', wait: 100 }));
      const second = outcomeOf(client.acquire(key, { ttl: '1m' }));
      await fixture.pass(301);
      expect(first.error).toBeDefined();
      expect(link.acquires).toHaveLength(1);
      expect(link.renewals).toMatchObject([{ leaseMs: 60_000 }]);
      expect(second.value?.remaining).toBeGreaterThan(59_000);
    });

    test('releases a lease that is too long, and queues the next caller in the same command', async () => {
      const { client, link } = fixture.client();
      Object.assign(link.faults, { lateReplies: 1, byMs: 300 });
      outcomeOf(client.acquire(key, { ttl: '1h', wait: 100 }));
      const second = outcomeOf(client.acquire(key, { ttl: '4s' }));
      await fixture.pass(301);
      expect(link.releases).toMatchObject([{ member: link.acquires[0]?.member, successor: { leaseMs: 4_000 } }]);
      expect(link.acquires).toHaveLength(1);
      expect(second.value?.remaining).toBeLessThanOrEqual(4_000);
    });
  });
});
