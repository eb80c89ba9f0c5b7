import { expect, test } from '@jest/globals';
import { inboxes, openInboxes, untilListening, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import type { ChildProcess } from '../../support/processes/child-process.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';

describeWithRedisServer('Many callers and the end of their process', () => {
  const fixture = LockFixture.use();

  const lockProcess = (config: object): ChildProcess =>
    fixture.process(new URL('../../support/processes/lock-process.mjs', import.meta.url), {
      ...config,
    });

  const said = (process: ChildProcess, event: string): object[] =>
    process.events.filter((each) => each.event === event);

  test('SIGTERM rejects 100 callers queued behind a local holder, releases the lock and leaves nothing behind', async () => {
    const process = lockProcess({
      hold: [{ key: 'order', options: { ttl: '10m' } }],
      wait: [{ key: 'order', options: { ttl: '10m', wait: '1m' }, callers: 100 }],
    });
    await process.waitForEvent('obtained');
    process.kill('SIGTERM');
    await waitFor(() => said(process, 'failed').length === 100);
    expect(said(process, 'failed')).toEqual(
      Array.from({ length: 100 }, () => ({ event: 'failed', key: 'order', code: 'LOCK_SHUTDOWN' })),
    );
    // During the drain, the work still runs and holds the key.
    expect(await fixture.holds('order')).toHaveLength(1);
    process.writeLine('release order');
    await process.waitForEvent('closed');
    expect(await process.exit()).toEqual({ code: 0, signal: null });
    expect(said(process, 'done')).toHaveLength(1);
    expect(said(process, 'obtained')).toHaveLength(1);
    expect(await fixture.redisKeys()).toEqual([`${fixture.prefix}:fence`]);
    expect(process.errors).toBe('');
  });

  test('SIGTERM rejects 100 callers with their own places behind another process, and removes them from the queue', async () => {
    const holder = fixture.client();
    const first = await holder.acquire('order', { ttl: '10m' });
    const process = lockProcess({ wait: [{ key: 'order', options: { wait: '1m', fair: true }, callers: 100 }] });
    await untilQueued(fixture, 'order', 100);
    await untilListening(fixture, 1);
    process.kill('SIGTERM');
    expect(await process.exit()).toEqual({ code: 0, signal: null });
    expect(said(process, 'failed')).toHaveLength(100);
    expect(await untilQueued(fixture, 'order', 0)).toEqual([]);
    await waitFor(async () => (await inboxes(fixture)).length === 0);
    await first.release();
    expect(process.errors).toBe('');
    await fixture.expectNothingLeft();
  });

  test('when the work outlasts the drain after SIGTERM, another process gets the lock, and none of the 100 callers does', async () => {
    const next = fixture.client();
    const process = lockProcess({
      drain: '200ms',
      hold: [{ key: 'order', options: { ttl: '10m' } }],
      wait: [{ key: 'order', options: { wait: '1m' }, callers: 100 }],
    });
    await process.waitForEvent('obtained');
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    process.kill('SIGTERM');
    const lock = await acquiring;
    await waitFor(() => said(process, 'failed').length === 100);
    expect(await process.waitForEvent('lost')).toEqual({ event: 'lost', key: 'order', reason: 'shutdown' });
    expect(said(process, 'obtained')).toHaveLength(1);
    await lock.extend();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('after SIGKILL of a holder with 100 callers, another process gets the lock by itself when the lease expires', async () => {
    const next = fixture.client();
    await openInboxes(fixture, next);
    const process = lockProcess({
      hold: [{ key: 'order', options: { ttl: '2s' } }],
      wait: [{ key: 'order', options: { wait: '1m' }, callers: 100 }],
    });
    const { fencingToken } = await process.waitForEvent('obtained');
    const acquiring = next
      .acquire('order', { ttl: '1m', wait: '1m' })
      .then((lock) => ({ lock, at: performance.now() }));
    await untilQueued(fixture, 'order', 1);
    // The holder is alive and renews its lease.
    await fixture.untilRenewed('order', 1);
    process.kill('SIGKILL');
    await process.exit();
    const [left, killed] = [await fixture.lease('order'), performance.now()];
    const { lock, at } = await acquiring;
    expect(at - killed).toBeGreaterThan(left - 20);
    expect(at - killed).toBeLessThan(10 * 1_500);
    expect(lock.fencingToken).toBeGreaterThan(Number(fencingToken));
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('after SIGKILL of a process whose 100 callers are first in the queue, the next waiter gets the lock at once', async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, next);
    const first = await holder.acquire('order', { ttl: '1m' });
    const process = lockProcess({ wait: [{ key: 'order', options: { wait: '1m', fair: true }, callers: 100 }] });
    await untilQueued(fixture, 'order', 100);
    await untilListening(fixture, 2);
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 101);
    process.kill('SIGKILL');
    await process.exit();
    await waitFor(async () => (await inboxes(fixture)).length === 1);
    await first.release();
    const [granted] = await fixture.holds('order');
    const lock = await acquiring;
    expect(granted).toMatch(new RegExp(`/${lock.fencingToken}$`));
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });
});
