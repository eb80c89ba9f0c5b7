import { expect, test } from '@jest/globals';
import type { RedisOptions } from 'ioredis';
import type { LockClientOptions } from 'nestjs-redis-lock';
import type * as Library from 'nestjs-redis-lock';
import { Lease } from '../../../libs/redis-lock/src/engine/holding/hold.js';
import { now } from '../../../libs/redis-lock/src/shared/clock.js';
import { newPage, slotsIn, type Slot } from '../../../libs/redis-lock/src/thread/slots.js';
import { LockFixture } from '../../support/lock-fixture.js';
import { describeWithRedis, describeWithRedisServer, testWithRedisServer } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';

describeWithRedisServer('A watchdog with a thread', () => {
  const fixture = LockFixture.use();

  // blocked.serial.spec.ts has the other kinds of locks, and the limits.
  test('keeps the lock of a process whose event loop is blocked for longer than the lease', async () => {
    const holder = fixture.process(new URL('../../support/lock-process.mjs', import.meta.url), {
      url: `${fixture.server.url}?connectionName=holder`,
      client: { watchdog: 'thread', maxBlocked: '1h' },
      hold: [{ key: 'order', options: { ttl: '6s' } }],
    });
    await holder.waitForEvent('obtained');
    // For commands, for messages, and the thread's.
    await waitFor(async () => String(await fixture.redis.client('LIST')).split(' name=holder ').length > 3);
    holder.writeLine('block 6500');
    await holder.waitForEvent('awake');
    expect(await fixture.client().tryAcquire('order')).toBeNull();
    holder.writeLine('release order');
    expect(await Promise.race([holder.waitForEvent('done'), holder.waitForEvent('failed')])).toMatchObject({
      event: 'done',
    });
  });
});

test('A lease has no time left once the watchdog thread finds that the lock is gone', () => {
  const standby = { isGone: false, until: undefined, set: () => {}, end: () => {} };
  const lease = Object.assign(new Lease('order', 'web#1', 1, now(), 3_600_000, now()), { standbyLease: standby });
  expect(lease.remainingMs).toBeGreaterThan(0);
  standby.isGone = true;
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

  test('also warns on a client that only joins locks', async () => {
    const [holder, guest] = [fixture.client(), fixture.client({ watchdog: 'thread' })];
    const lock = await holder.acquire('job');
    const joined = await guest.join(lock.serialize());
    await waitFor(() => fixture.warnings.some((warning) => warning.includes('lock-watchdog.js')));
    expect(await Promise.all([joined.release(), lock.release()])).toEqual(['released', 'released']);
  });
});

const slotOf = (text: object): Slot => {
  const [slot] = slotsIn(newPage(448));
  if (!slot) throw new Error('A page has slots');
  slot.describe(JSON.stringify(text));
  slot.hold();
  return slot;
};

test('A slot that is released during a renewal is free only after the renewal', () => {
  const slot = slotOf({ key: 'order ⚡' });
  expect(slot.claim()).toEqual({ key: 'order ⚡' });
  expect([slot.claim(), slot.release(), slot.isFree]).toEqual([undefined, false, false]);
  slot.settle(false);
  expect(slot.isFree).toBe(true);
});

test('A slot whose lock is gone is free once its owner has released it', () => {
  const slot = slotOf({});
  slot.claim();
  slot.settle(true);
  expect([slot.isGone, slot.isFree, slot.claim()]).toEqual([true, false, undefined]);
  expect([slot.release(), slot.isFree]).toEqual([true, true]);
});
