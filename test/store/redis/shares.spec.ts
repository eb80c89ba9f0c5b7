import { describe, expect, test } from '@jest/globals';
import { READER, WRITER } from '../../../libs/redis-lock/src/engine/model/shares.js';
import { queueOf } from '../../support/inspecting/queue.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { MINUTE, StoreFixture } from './store-fixture.js';

const ONLY_PERMIT = { permits: 1, limit: 1 };

describeWithRedis('A lock with shares in Redis', () => {
  const fixture = StoreFixture.use();
  const request = { key: 'k', share: ONLY_PERMIT, leaseMs: MINUTE, withinMs: 10_000 };
  const membersKey = (): string => `${fixture.redisKey('k')}:members`;
  const force = async (member?: string) => fixture.store.admin.force({ key: 'k', member, by: 'operator' });

  /** The first member takes the only permit, and the others queue for it. */
  async function lineUp(...members: string[]): Promise<void> {
    for (const member of members) await fixture.acquireOrQueue(member, { share: ONLY_PERMIT });
  }

  test('shows a grant as unconfirmed until its first renewal, however short that is', async () => {
    const holders = async () => (await fixture.store.admin.describe('k')).holders;
    await lineUp('a#1', 'b#1');
    expect(await holders()).toMatchObject([{ member: 'a#1', confirmed: true }]);
    await fixture.leave('a#1', { share: ONLY_PERMIT });
    const granted = await holders();
    expect(granted).toMatchObject([{ member: 'b#1', confirmed: false }]);
    await Promise.all(
      fixture.store.renew(granted.map(({ member, token }) => ({ ...request, member, token, leaseMs: 1 }))),
    );
    expect(await holders()).toMatchObject([{ member: 'b#1', confirmed: true }]);
  });

  test('is free when a writer leaves that has become a reader', async () => {
    const { token } = await fixture.acquireOrQueue('a#1', { share: WRITER });
    await fixture.store.reduce({ key: 'k', member: 'a#1', token, share: WRITER });
    expect(await fixture.leave('a#1', { share: READER })).toBe('released');
    expect(await fixture.redisKeys()).toEqual([fixture.fence]);
  });

  test("keeps a client's waiters when one of its leases ends", async () => {
    await fixture.acquireOrQueue('reader#1', { share: READER });
    const { token } = await fixture.acquireOrQueue('a#1', { share: READER });
    await fixture.acquireOrQueue('a#2', { share: WRITER });
    // Moves the end of the lease into the past.
    await fixture.redis.zadd(fixture.redisKey('k'), 1, `a#1/${token}`);
    await fixture.acquireOrQueue('b#1', { share: WRITER });
    expect(await queueOf(fixture, 'k')).toEqual(['a#2!', 'b#1!']);
  });

  describe('its members', () => {
    test('are remembered for as long as the longest lease', async () => {
      await fixture.acquireOrQueue('a#1', { share: READER });
      await fixture.store.acquire({ ...request, member: 'b#1', share: READER, leaseMs: 10 * MINUTE });
      expect(await fixture.redis.pttl(membersKey())).toBeGreaterThan(9 * MINUTE);
    });

    test('last as long as a renewed lease, and no longer', async () => {
      const { token } = await fixture.acquireOrQueue('a#1', { share: READER });
      await Promise.all(fixture.store.renew([{ key: 'k', member: 'a#1', token, share: READER, leaseMs: 10 * MINUTE }]));
      const left = await fixture.redis.pttl(membersKey());
      expect([left > 9 * MINUTE, left <= 10 * MINUTE]).toEqual([true, true]);
    });

    test.each([
      ['hash', ['HSET', 'name', 'Ada']],
      ['string', ['SET', 'Ada']],
    ] as const)('may be a foreign %s, which a renewal leaves alone', async (_, [command, ...args]) => {
      const { token } = await fixture.acquireOrQueue('a#1', { share: READER });
      await fixture.redis.del(membersKey());
      await fixture.redis.call(command, membersKey(), ...args);
      const [reply] = fixture.store.renew([{ key: 'k', member: 'a#1', token, share: READER, leaseMs: 10 * MINUTE }]);
      expect([(await reply)?.status, await fixture.redis.pttl(membersKey())]).toEqual(['renewed', -1]);
    });

    test('include a holder again whose renewals have outlasted them', async () => {
      const { token } = await fixture.acquireOrQueue('a#1', { share: READER });
      await fixture.redis.del(membersKey());
      expect(await fixture.acquireOrQueue('a#1', { share: READER })).toMatchObject({ status: 'acquired', token });
      await fixture.redis.del(membersKey());
      expect(await fixture.leave('a#1', { share: READER })).toBe('released');
    });

    test('no longer include a waiter that has given up', async () => {
      await lineUp('a#1', 'b#1', 'c#1');
      await fixture.leave('c#1', { share: ONLY_PERMIT });
      expect(await queueOf(fixture, 'k')).toEqual(['b#1!']);
      expect(await fixture.redis.hkeys(membersKey())).not.toContain('c#1');
    });

    test('no longer include a waiter that was skipped for not listening', async () => {
      await lineUp('a#1');
      await fixture.store.acquire({ ...request, member: 'deaf#1', queue: {} });
      await lineUp('b#1');
      await fixture.leave('a#1', { share: ONLY_PERMIT });
      expect(await fixture.redis.hkeys(membersKey())).not.toContain('deaf#1');
    });

    test('do not block the queue after Redis has evicted them', async () => {
      await lineUp('a#1', 'b#1', 'c#1');
      await fixture.redis.del(fixture.redisKey('k'), membersKey());
      expect(await fixture.store.acquire({ ...request, member: 'c#1' })).toMatchObject({ status: 'acquired' });
    });
  });

  describe('a forced release', () => {
    test('of a waiter removes it, and leaves the holder alone', async () => {
      await lineUp('a#1', 'b#1');
      expect(await force('b#1')).toMatchObject({ removed: ['b#1'], released: [] });
      expect(await queueOf(fixture, 'k')).toEqual([]);
      expect(await fixture.redis.hkeys(membersKey())).not.toContain('b#1');
    });

    test('of one holder leaves the other holders and the cooldowns alone', async () => {
      const share = { permits: 1, limit: 3 };
      for (const member of ['a#1', 'b#1', 'c#1']) await fixture.acquireOrQueue(member, { share });
      await fixture.store.release({ key: 'k', member: 'c#1', share, minHoldMs: MINUTE });
      await force('a#1');
      expect(await fixture.store.holders('k')).toMatchObject({ permits: 2, holders: [{ holder: 'b#1' }] });
    });

    test('of the member minHold ends the cooldowns, serves the queue and leaves the holders alone', async () => {
      const share = { permits: 1, limit: 2 };
      for (const member of ['a#1', 'b#1', 'c#1']) await fixture.acquireOrQueue(member, { share });
      await fixture.store.release({ key: 'k', member: 'b#1', share, minHoldMs: MINUTE });
      expect(await force('minHold')).toMatchObject({ released: [], removed: [], reopened: true });
      expect(await fixture.holders()).toEqual(['a#1', 'c#1']);
    });

    test('does not claim to have ended a cooldown if there was none', async () => {
      await lineUp('a#1');
      expect(await force()).toMatchObject({ released: [{ member: 'a#1' }], reopened: false });
    });
  });
});
