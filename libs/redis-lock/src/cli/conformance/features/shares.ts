import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, SHORT_LEASE, UNCOUNTED, type Reply, type TestLock } from '../test-lock.js';
import type { Feature } from '../feature.js';

/** The shares of a reader and of a writer. */
const [READER, WRITER] = [
  [1, 1_000_000_000],
  [1_000_000_000, 1_000_000_000],
] as const;

type Share = readonly [permits: number, limit: number];

/** Requests permits, and queues the member if too few are free. Returns the whole reply. */
async function requestPermits(lock: TestLock, member: string, share: Share, leaseMs = LEASE): Promise<Reply> {
  return (await lock.run('share-acquire', member, leaseMs, ANY_TIME, ...share, ...UNCOUNTED)) as Reply;
}

async function expectGranted(lock: TestLock, member: string, share: Share, leaseMs = LEASE): Promise<string> {
  const [status, token] = await requestPermits(lock, member, share, leaseMs);
  assert.equal(status, 'acquired', 'free permits are refused');
  return String(token);
}

async function expectRefused(lock: TestLock, member: string, share: Share, failureMessage: string): Promise<void> {
  const [status, , , , highest] = await requestPermits(lock, member, share);
  assert.equal(status, 'held', failureMessage);
  assert.match(String(highest), /^\d{16}$/, "the reply doesn't have the highest number");
}

/** What is left of each holder's lease, in ms. */
async function remainingLeases(lock: TestLock): Promise<ReadonlyMap<string, number>> {
  const [, ...all] = (await lock.run('share-holders')) as [number, ...[string, string, number, number][]];
  return new Map(all.map(([member, , , left]) => [member, left]));
}

export const semaphores: Feature = {
  name: 'semaphores',
  without: 'locks.semaphore() fails',
  rules: {
    'there are as many permits as the limit says': async (lock) => {
      const [first, second, third] = [lock.member(), lock.member('b'), lock.member('c')];
      const token = await expectGranted(lock, first, [1, 2]);
      await expectGranted(lock, second, [1, 2]);
      await expectRefused(lock, third, [1, 2], 'one permit too many is granted');
      assert.equal(await lock.run('share-release', first, token, 1, 0), 'released', 'a holder has lost its permit');
      assert.equal((await requestPermits(lock, third, [1, 2]))[0], 'acquired', 'a released permit is gone');
    },

    'each permit has its own lease': async (lock) => {
      const [short, long] = [lock.member(), lock.member('b')];
      await expectGranted(lock, short, [1, 2], SHORT_LEASE);
      const owner = `${long}/${await expectGranted(lock, long, [1, 2], SHORT_LEASE)}`;
      assert.equal(await lock.run('share-renew', owner, 1, LEASE), LEASE, 'a permit cannot be renewed');
      const hasExpired = async (): Promise<boolean> => !(await remainingLeases(lock)).has(short);
      await lock.waitUntil(hasExpired, 'a permit that nobody renews is never free again', SHORT_LEASE);
      assert.ok(Number((await remainingLeases(lock)).get(long)) > SHORT_LEASE, 'a permit expires early');
    },

    'nobody overtakes a request for many permits': async (lock) => {
      const [small, large] = [lock.member(), lock.member('b')];
      const token = await expectGranted(lock, small, [1, 3]);
      await expectRefused(lock, large, [3, 3], 'too many permits are granted');
      await expectRefused(lock, lock.member('c'), [1, 3], 'a small request is first');
      await lock.run('share-release', small, token, 1, 0);
      assert.equal((await requestPermits(lock, large, [3, 3]))[0], 'acquired', 'it waits forever');
    },
  },
};

export const readWrite: Feature = {
  name: 'read/write locks',
  without: 'locks.readWrite() fails',
  rules: {
    'readers share the lock, and a writer is exclusive': async (lock) => {
      const tokens = new Map<string, string>();
      for (const reader of [lock.member(), lock.member('b')])
        tokens.set(reader, await expectGranted(lock, reader, READER));
      const writer = lock.member('c');
      await expectRefused(lock, writer, WRITER, 'a writer writes while others read');
      await expectRefused(lock, lock.member('d'), READER, 'new readers keep a writer waiting');
      for (const [reader, token] of tokens) await lock.run('share-release', reader, token, 1, 0);
      assert.equal((await requestPermits(lock, writer, WRITER))[0], 'acquired', 'the writer waits forever');
    },

    'a writer can downgrade to a reader': async (lock) => {
      const writer = lock.member();
      const token = await expectGranted(lock, writer, WRITER);
      assert.equal(await lock.run('share-reduce', `${writer}/${token}`, WRITER[0]), 1, 'it has lost its lock');
      await expectGranted(lock, lock.member('b'), READER);
      assert.equal((await remainingLeases(lock)).size, 2, 'it is not a reader');
    },
  },
};
