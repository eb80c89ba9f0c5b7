import { expect, test } from '@jest/globals';
import type { RedisOptions } from 'ioredis';
import type { LockClientOptions } from 'nestjs-redis-lock';
import type * as Library from 'nestjs-redis-lock';
import { Lease } from '../../../libs/redis-lock/src/engine/holding/hold.js';
import { now } from '../../../libs/redis-lock/src/shared/clock.js';
import { newPage, Slot } from '../../../libs/redis-lock/src/thread/slots.js';
import { LockFixture } from '../../support/lock-fixture.js';
import { describeWithRedis, testWithRedisServer } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';

test('A lease has no time left once the watchdog thread finds that the lock is gone', () => {
  const threadLease = { isGone: false, until: undefined, set: () => {}, end: () => {} };
  const lease = Object.assign(new Lease('order', 'web#1', 1, now(), 3_600_000, now()), { threadLease });
  expect(lease.remainingMs).toBeGreaterThan(0);
  threadLease.isGone = true;
  expect(lease.remainingMs).toBe(0);
});

// A thread can only run compiled files, so here it can't start.
describeWithRedis('A watchdog whose thread cannot run', () => {
  const fixture = LockFixture.use();

  test.each<[why: string, options: Partial<LockClientOptions>, reason: string]>([
    ['has no file', {}, 'lock-watchdog.js'],
    [
      'cannot reach a memory store',
      { connection: undefined, store: 'memory' },
      'the thread only supports "connection" and "nodes"',
    ],
  ])('warns once if it %s, and locks work as usual', async (_, options, reason) => {
    const client = fixture.client({ ...options, watchdog: 'thread' });
    const outcomes = [await (await client.acquire('a')).release(), await (await client.acquire('b')).release()];
    expect(outcomes).toEqual(['released', 'released']);
    await waitFor(() => fixture.warnings.some((warning) => warning.includes(reason)));
    const about = fixture.warnings.filter((warning) => warning.includes('The watchdog thread is unavailable'));
    expect(about).toEqual([expect.stringContaining(reason)]);
  });

  testWithRedisServer('warns once if the options contain a function, and locks work as usual', async () => {
    // Only the built package has the thread's file.
    const built = new URL('../../../dist/esm/core/index.js', import.meta.url);
    const { createLockClient } = (await import(built.href)) as typeof Library;
    const connection = { host: '127.0.0.1', port: fixture.server.port, lookup: () => undefined } as RedisOptions;
    const warnings: string[] = [];
    const logger = { warn: (line: string) => warnings.push(line) };
    const client = createLockClient({
      connection,
      watchdog: 'thread',
      commandTimeout: '10s',
      slowWait: Infinity,
      logger,
    });
    fixture.closeLater(async () => client.close());
    for (const key of ['a', 'b']) expect(await client.run(key, () => key)).toBe(key);
    await waitFor(() => warnings.length > 0);
    expect(warnings).toEqual([expect.stringContaining('could not be cloned')]);
  });

  test.each<[why: string, options: Partial<LockClientOptions>]>([
    ['has no file', {}],
    ['cannot reach a memory store', { connection: undefined, store: 'memory' }],
  ])('falls back by default if it %s, which only the health check tells', async (_, options) => {
    const client = fixture.client(options);
    expect(await client.health()).toMatchObject({ status: 'up', problems: [], watchdog: 'main' });
    expect(await client.run('order', () => 'ran')).toBe('ran');
    expect(fixture.warnings).toEqual([]);
  });

  test('also warns on a client that only joins locks', async () => {
    const [holder, guest] = [fixture.client(), fixture.client({ watchdog: 'thread' })];
    const lock = await holder.acquire('job');
    const joined = await guest.join(lock.serialize());
    await waitFor(() => fixture.warnings.some((warning) => warning.includes('lock-watchdog.js')));
    expect(await Promise.all([joined.release(), lock.release()])).toEqual(['released', 'released']);
  });
});

const LEASE = { key: 'order ⚡', member: 'wéb#1', token: 1_800_000_000_000_001, share: { permits: 2, limit: 5 } };

const slotOf = (): Slot => {
  const slot = new Slot(newPage(448), 0);
  slot.describe(7, LEASE);
  slot.hold();
  return slot;
};

test('A slot that is released during a renewal is free only after the renewal', () => {
  const slot = slotOf();
  expect(slot.claim()).toEqual({ client: 7, ...LEASE });
  expect([slot.claim(), slot.release(), slot.isFree]).toEqual([undefined, false, false]);
  slot.settle(false);
  expect(slot.isFree).toBe(true);
});

test('A slot whose lock is gone is free once its owner has released it', () => {
  const slot = slotOf();
  slot.claim();
  slot.settle(true);
  expect([slot.isGone, slot.isFree, slot.claim()]).toEqual([true, false, undefined]);
  expect([slot.release(), slot.isFree]).toEqual([true, true]);
});
