import { describe, expect, test } from '@jest/globals';
import { createLockClient, MemoryLockStore, type LockClient, type LockHandle } from 'nestjs-redis-lock/core';
import type { LockStore } from 'nestjs-redis-lock/store';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { coreOf } from '../../libs/redis-lock/src/client/core-of.js';

const KEEP = { keep: '1m' } as const;

/** For commands that a working client doesn't send. No public member shows the store. */
function storeOf(locks: LockClient): LockStore {
  return coreOf(locks).deps.store;
}

describeWithRedis('The "keep" reservation of a shared hold', () => {
  const fixture = LockFixture.use();

  function inMemory(): LockClient {
    const store = new MemoryLockStore();
    const client = createLockClient({ store, shutdown: { drain: 0 }, logger: { warn: () => undefined } });
    fixture.closeLater(async () => client.close().then(async () => store.close()));
    return client;
  }

  describe.each([
    ['in Redis', (): LockClient => fixture.client()],
    ['in memory', inMemory],
  ])('%s', (_, open) => {
    // A name joins the lock and renews its lease, and "-" releases it. All use keep, and `a` has acquired the lock.
    test.each([
      ['b -b -a', 'kept released', true],
      ['b -a -b', 'released kept', true],
      ['-a b -b', 'kept kept', true],
      ['b c -b -a -c', 'released released kept', true],
      ['b -b c -a -c', 'kept released kept', true],
      // A name in capitals doesn't pass the lock on.
      ['B -B -a', 'released released', false],
      ['B C -C -B -a', 'released released released', false],
      ['B C -B -a -C', 'released released released', false],
      ['b C -C -b -a', 'released released released', false],
      ['b -a C -C -b', 'released released released', false],
      ['b -b -a C -C', 'kept released released', false],
      ['b -b C -C -a', 'kept released released', false],
      ['-a b -b C -C', 'kept kept released', false],
    ])('after the steps %s, the releases return %s', async (steps, expected, staysLocked) => {
      const locks = open();
      const first = await locks.acquire('order');
      const text = first.serialize(KEEP);
      const handles = new Map<string, LockHandle>([['a', first]]);
      const outcomes: unknown[] = [];
      for (const step of steps.split(' ')) {
        if (step.startsWith('-')) {
          outcomes.push(await handles.get(step.slice(1))?.release());
          continue;
        }
        const joined = await locks.join(text);
        await joined.extend('2m');
        if (step === step.toLowerCase()) joined.serialize(KEEP);
        handles.set(step, joined);
      }
      expect([outcomes.join(' '), await locks.isLocked('order')]).toEqual([expected, staysLocked]);
      if (staysLocked) await (await locks.join(text)).release();
      await fixture.expectNothingLeft();
    });

    test('ends if a job joins and then crashes', async () => {
      const locks = open();
      const lock = await locks.acquire('order');
      lock.serialize(KEEP);
      await storeOf(locks).join?.({ key: 'order', member: 'crashed#1', token: lock.fencingToken, leaseMs: 20 });
      await waitFor(async () => (await locks.inspect('order')).holders.length === 1);
      expect([await lock.release(), await locks.isLocked('order')]).toEqual(['released', false]);
    });

    test("isn't changed by commands that are sent again", async () => {
      const locks = open();
      const store = storeOf(locks);
      const lock = await locks.acquire('order');
      const command = { key: 'order', token: lock.fencingToken, leaseMs: 30_000, keepMs: 30_000 };
      const join = async (member: string): Promise<unknown> => store.join?.({ ...command, member });
      const handOff = async (member: string): Promise<unknown> => store.handOff?.({ ...command, member });
      for (const member of ['b#1', 'c#1', 'c#1', 'b#1']) await join(member);
      expect([await handOff('b#1'), await handOff('c#1'), await handOff('c#1')]).toEqual([false, true, true]);
      await join('b#1');
      expect(await handOff('b#1')).toBe(false);
      expect(await locks.inspect('order')).toMatchObject({ handedOff: true, holders: [{}, {}] });
      await lock.release();
      await locks.forceRelease('order');
    });

    test('outlasts the forced release of another holder', async () => {
      const locks = open();
      const lock = await locks.acquire('order');
      const job = await locks.join(lock.serialize());
      const text = job.serialize(KEEP);
      await job.release();
      const [holder] = (await locks.inspect('order')).holders;
      await locks.forceRelease('order', { member: String(holder?.member) });
      expect(await locks.inspect('order')).toMatchObject({ handedOff: true, holders: [] });
      await (await locks.join(text)).release();
      expect([await lock.release(), await locks.isLocked('order')]).toEqual(['lost', false]);
    });
  });
});
