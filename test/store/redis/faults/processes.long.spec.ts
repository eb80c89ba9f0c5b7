import { expect, test } from '@jest/globals';
import type { ChildProcess } from '../../../support/processes/child-process.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import {
  callsOf,
  inboxes,
  openInboxes,
  pass,
  queueOf,
  untilListening,
  untilQueued,
} from '../../../support/inspecting/queue.js';

describeWithRedisServer('Processes that are stopped, blocked or killed', () => {
  const fixture = LockFixture.use();

  const lockProcess = (config: object): ChildProcess =>
    fixture.process(new URL('../../../support/processes/lock-process.mjs', import.meta.url), {
      ...config,
    });

  test('a holder that is stopped for longer than its lease loses the lock to a waiter, learns that on SIGCONT, and does no harm', async () => {
    const process = lockProcess({ hold: [{ key: 'order', options: { ttl: '2s' } }] });
    const { fencingToken } = await process.waitForEvent('obtained');
    const client = fixture.client();
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    process.kill('SIGSTOP');
    const lock = await acquiring;
    expect(lock.fencingToken).toBeGreaterThan(Number(fencingToken));
    process.kill('SIGCONT');
    expect(await process.waitForEvent('lost')).toEqual({ event: 'lost', key: 'order', reason: expect.any(String) });
    process.writeLine('release order');
    expect(await process.waitForEvent('failed')).toMatchObject({ code: 'LOCK_LOST' });
    await lock.extend();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a holder that is stopped for less than its lease still holds the lock when it resumes', async () => {
    const process = lockProcess({ hold: [{ key: 'order', options: { ttl: '6s' } }] });
    await process.waitForEvent('obtained');
    process.kill('SIGSTOP');
    await waitFor(async () => (await fixture.lease('order')) < 3_500);
    process.kill('SIGCONT');
    await fixture.untilRenewed('order', 2);
    process.writeLine('release order');
    await process.waitForEvent('done');
    expect(process.events.map(({ event }) => event)).toEqual(['asked', 'obtained', 'done']);
    await fixture.expectNothingLeft();
  });

  test('a stopped waiter keeps its place', async () => {
    const holder = fixture.client();
    const first = await holder.acquire('order', { ttl: '1m' });
    const process = lockProcess({ wait: [{ key: 'order', options: { wait: '1m' } }] });
    await untilQueued(fixture, 'order', 1);
    await untilListening(fixture, 1);
    const behind = fixture.client().acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    process.kill('SIGSTOP');
    await pass(2_000);
    process.kill('SIGCONT');
    await first.release();
    await process.waitForEvent('obtained');
    expect(await queueOf(fixture, 'order')).toHaveLength(1);
    process.writeLine('release order');
    await (await behind).release();
    await process.waitForEvent('done');
    await fixture.expectNothingLeft();
  });

  test("a grant to a stopped process delays the queue by 3 s once, and that process's other queue entry is removed too", async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, holder, next);
    const first = await holder.acquire('order', { ttl: '1m' });
    const options = { fair: true, wait: '1m' };
    const process = lockProcess({ wait: [{ key: 'order', options, callers: 2 }] });
    const stopped = await untilQueued(fixture, 'order', 2);
    await untilListening(fixture, 2);
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 3);
    process.kill('SIGSTOP');
    await fixture.redis.config('RESETSTAT');
    await first.release();
    const released = performance.now();
    await waitFor(async () => (await fixture.fields('order')).includes('@until'));
    expect((await fixture.holds('order')).some((field) => field.startsWith(`${stopped[0]}/`))).toBe(true);

    const lock = await acquiring;
    const waited = performance.now() - released;
    expect(waited).toBeGreaterThan(2_900);
    // One grant was published, and it expired. The waiter whose poll found that out got the lock in its reply.
    expect(await callsOf(fixture, 'publish')).toBe(1);
    expect(await queueOf(fixture, 'order')).toEqual([]);

    process.kill('SIGCONT');
    await untilQueued(fixture, 'order', 2);
    expect(process.events.some(({ event }) => event === 'obtained')).toBe(false);
    expect(await lock.release()).toBe('released');
    for (const done of [1, 2]) {
      await waitFor(() => process.events.filter(({ event }) => event === 'obtained').length === done);
      process.writeLine('release order');
      await waitFor(() => process.events.filter(({ event }) => event === 'done').length === done);
    }
    await fixture.expectNothingLeft();
  });

  test('a waiter whose event loop is blocked until its grant expires does not work under it, and tries again', async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, holder, next);
    const first = await holder.acquire('order', { ttl: '1m' });
    const process = lockProcess({ wait: [{ key: 'order', options: { ttl: '1m', wait: '1m' } }] });
    await untilQueued(fixture, 'order', 1);
    await untilListening(fixture, 2);
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    process.writeLine('block 4500');
    await process.waitForEvent('blocking');
    await first.release();
    const lock = await acquiring;
    await process.waitForEvent('awake');
    await untilQueued(fixture, 'order', 1);
    expect(process.events.some(({ event }) => event === 'obtained')).toBe(false);
    await lock.extend();
    expect(await lock.release()).toBe('released');
    expect(await process.waitForEvent('obtained')).toMatchObject({ held: true });
    process.writeLine('release order');
    await process.waitForEvent('done');
    await fixture.expectNothingLeft();
  });

  test('after SIGKILL of the first waiter, the next one is granted the lock immediately, and notified only once', async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, holder, next);
    const first = await holder.acquire('order', { ttl: '1m' });
    const process = lockProcess({ wait: [{ key: 'order', options: { wait: '1m' } }] });
    await untilQueued(fixture, 'order', 1);
    await untilListening(fixture, 2);
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    process.kill('SIGKILL');
    await process.exit();
    await waitFor(async () => (await inboxes(fixture)).length === 1);
    await fixture.redis.config('RESETSTAT');
    await first.release();
    const [granted] = await fixture.holds('order');
    const lock = await acquiring;
    // The release gave it to the one that lives, and nothing else has been granted.
    expect(granted).toMatch(new RegExp(`/${lock.fencingToken}$`));
    expect(await callsOf(fixture, 'publish')).toBe(1);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });
});
