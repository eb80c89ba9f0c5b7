import { describe, expect, test } from '@jest/globals';
import { queueOf } from '../../support/inspecting/queue.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { MINUTE, StoreFixture } from './store-fixture.js';

describeWithRedis('A plain lock in Redis', () => {
  const fixture = StoreFixture.use();
  const join = async (member: string, token: number, leaseMs = MINUTE) =>
    fixture.store.join({ key: 'k', member, token, leaseMs });
  const handOff = async (member: string, token: number, keepMs = MINUTE) =>
    fixture.store.handOff({ key: 'k', member, token, keepMs });

  describe('a cooldown', () => {
    test('can be cut short', async () => {
      await fixture.release(await fixture.acquire('m#1', { leaseMs: 10 * MINUTE }), { minHoldMs: 10 * MINUTE });
      expect(await fixture.release(0, { member: 'minHold', minHoldMs: MINUTE })).toBe('kept');
      expect(await fixture.lease('k')).toBeGreaterThan(0);
      expect(await fixture.lease('k')).toBeLessThanOrEqual(MINUTE);
    });

    test('that is cut too late leaves the next holder alone', async () => {
      await fixture.acquire('next#1');
      await fixture.release(0, { member: 'minHold' });
      expect(await fixture.holders()).toEqual(['next#1']);
    });
  });

  describe('a waiter', () => {
    describe.each([
      ['one holder', []],
      ['joined holders', ['joiner#1']],
    ])('behind %s', (_, joiners) => {
      async function holdWithWaiters(): Promise<number> {
        const token = await fixture.acquire('holder#1');
        for (const member of joiners) await join(member, token);
        for (const member of ['a#1', 'b#1']) await fixture.acquireOrQueue(member);
        return token;
      }

      test('leaves the queue when it gives up, and the next one goes on waiting', async () => {
        await holdWithWaiters();
        await fixture.leave('a#1');
        expect(await queueOf(fixture, 'k')).toEqual(['b#1!']);
        expect(await fixture.holders()).toEqual(['holder#1', ...joiners]);
      });

      test('keeps its place when it releases an earlier grant', async () => {
        const token = await holdWithWaiters();
        expect(await fixture.release(token - 1, { member: 'a#1' })).toBe('lost');
        expect(await queueOf(fixture, 'k')).toEqual(['a#1!', 'b#1!']);
      });
    });

    test('can store a result and hand off before it has confirmed its grant', async () => {
      const token = await fixture.acquire();
      // The grant has more time than usual, because a busy machine may stall.
      await fixture.redis.hset(fixture.redisKey('k'), '@until', Math.floor(token / 1_000) + MINUTE);
      const result = { key: 'k', member: 'm#1', token, answer: '1', keepMs: MINUTE };
      expect(await fixture.store.answers.keep(result)).toBe(true);
      expect(await handOff('m#1', token)).toBe(true);
    });
  });

  describe('once joined', () => {
    async function holdWithExpiredJoiner(): Promise<number> {
      const token = await fixture.acquire();
      await join('joiner#1', token, 1);
      await waitFor(async () => (await fixture.holders()).length === 1);
      return token;
    }

    test("takes its owner's delayed attempt for a repeated one, and doesn't queue the owner", async () => {
      const token = await fixture.acquire();
      await join('joiner#1', token);
      expect(await fixture.acquireOrQueue('m#1')).toMatchObject({ status: 'acquired', token });
      expect(await queueOf(fixture, 'k')).toEqual([]);
    });

    test('is not released with another token', async () => {
      const token = await fixture.acquire();
      await join('joiner#1', token);
      expect(await fixture.release(token - 1)).toBe('lost');
      expect(await fixture.holders()).toEqual(['joiner#1', 'm#1']);
    });

    test("goes to the first waiter at a release, if the other holders' leases have ended", async () => {
      const token = await holdWithExpiredJoiner();
      await fixture.acquireOrQueue('a#1');
      expect(await fixture.release(token)).toBe('released');
      expect(await fixture.holds('k')).toEqual([expect.stringMatching(/^a#1\//)]);
    });

    test('lasts as long as its longest lease when a shorter one is renewed', async () => {
      const token = await fixture.acquire('m#1', { leaseMs: 10 * MINUTE });
      await join('joiner#1', token);
      expect(await fixture.renew(token, 2 * MINUTE, { member: 'joiner#1' })).toBe('renewed');
      expect(await fixture.lease('k')).toBeGreaterThan(9 * MINUTE);
    });

    test('is not handed off by a holder whose lease has ended', async () => {
      expect(await handOff('joiner#1', await holdWithExpiredJoiner())).toBe(false);
    });

    test('stores no result for a holder whose lease has ended', async () => {
      const result = { key: 'k', member: 'joiner#1', token: await holdWithExpiredJoiner(), answer: '1' };
      expect(await fixture.store.answers.keep({ ...result, keepMs: MINUTE })).toBe(false);
    });

    test('stays handed off when an earlier holder is force-released', async () => {
      const token = await fixture.acquire();
      await join('joiner#1', token);
      await handOff('joiner#1', token);
      await fixture.store.admin.force({ key: 'k', member: 'm#1', by: 'operator' });
      expect(await join('receiver#1', token)).toMatchObject({ status: 'renewed' });
      expect(await fixture.holders()).toEqual(['receiver#1']);
    });

    test('no longer shows as handed off when the hand-off has expired', async () => {
      const token = await fixture.acquire();
      await join('joiner#1', token);
      expect(await handOff('joiner#1', token, 1)).toBe(true);
      // A lease that begins later and is just as short ends later.
      await fixture.acquire('m#2', { key: 'timer', leaseMs: 1 });
      await waitFor(async () => fixture.isFree('timer'));
      expect(await fixture.store.admin.describe('k')).toMatchObject({ handedOff: false, holders: [{ member: 'm#1' }] });
    });
  });
});
