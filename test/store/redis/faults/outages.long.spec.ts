import { expect, test } from '@jest/globals';
import { withFrozenClock } from '../../../support/time/frozen-clock.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { recordEvents, rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { inboxes, openInboxes, queueOf, untilListening, untilQueued } from '../../../support/inspecting/queue.js';
import { takeTurns } from './turns.js';

describeWithRedisServer('When all connections between a process and Redis break,', () => {
  const fixture = LockFixture.use();

  test('an outage shorter than the lease keeps the lock held, aborts no signal, and renewals resume', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    const lost = recordEvents(client, 'lost');
    const failed = recordEvents(client, 'renewalFailed');
    const lock = await client.acquire('order', { ttl: '9s' });
    proxy.refuse();
    proxy.cut();
    await waitFor(() => failed.length > 0);
    // More than one renewal was missed, and a busy machine has time enough to connect again.
    await waitFor(async () => (await fixture.lease('order')) < 5_500);
    await proxy.accept();
    await fixture.untilRenewed('order', 2);
    expect([lock.held, lock.signal.aborted, lost]).toEqual([true, false, []]);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('an outage longer than the lease loses the lock to a waiter elsewhere, and the returning holder does no harm', async () => {
    const other = fixture.client();
    const { proxy, client } = await fixture.clientBehindProxy();
    const mine = await client.acquire('order', { ttl: '2s' });
    const acquiring = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    proxy.refuse();
    proxy.cut();
    const theirs = await acquiring;
    expect(mine.held).toBe(false);
    expect(theirs.fencingToken).toBeGreaterThan(mine.fencingToken);
    const log = await fixture.commandLog();
    await proxy.accept();
    expect(await mine.release()).toBe('lost');
    // What it may have left is given back by its token.
    await waitFor(async () => (await log.calls()).some(({ args }) => args[1] === String(mine.fencingToken)));
    await theirs.extend();
    expect(await theirs.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a waiter keeps its place and is served if the outage ends before its deadline', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const { proxy, client } = await fixture.clientBehindProxy();
    await openInboxes(fixture, client, other);
    const first = await holder.acquire('order', { ttl: '1m' });
    const mine = client.acquire('order', { ttl: '1m', wait: '1m' });
    const [member] = await untilQueued(fixture, 'order', 1);
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    proxy.refuse();
    proxy.cut();
    await waitFor(async () => (await inboxes(fixture)).length === 1);
    await proxy.accept();
    await untilListening(fixture, 2);
    const log = await fixture.commandLog();
    await waitFor(async () => (await log.calls()).some(({ args }) => args[0] === member));
    await first.release();
    const lock = await mine;
    expect(await queueOf(fixture, 'order')).toHaveLength(1);
    await lock.release();
    await (await behind).release();
    await fixture.expectNothingLeft();
  });

  test('a waiter whose deadline passes learns that Redis is unreachable, and leaves the queue after the reconnect', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
    await openInboxes(fixture, client, other);
    const first = await holder.acquire('order', { ttl: '1m' });
    const mine = rejection(client.acquire('order', { ttl: '1m', wait: '2s' }));
    const [member] = await untilQueued(fixture, 'order', 1);
    // Another waiter keeps the queue alive.
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    proxy.refuse();
    proxy.cut();
    expect(await mine).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    expect((await queueOf(fixture, 'order'))[0]).toBe(member);
    await proxy.accept();
    await waitFor(async () => !(await queueOf(fixture, 'order')).includes(String(member)));
    await first.release();
    await (await behind).release();
    await fixture.expectNothingLeft();
  });

  test('the log reports each outage and each recovery once', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    for (let outage = 0; outage < 2; outage++) {
      fixture.warnings.length = 0;
      proxy.refuse();
      proxy.cut();
      await rejection(client.acquire('order', { wait: '2s' }));
      await proxy.accept();
      await client.run('order', () => {}, { wait: '1m' });
      expect(fixture.warnings).toEqual([
        expect.stringMatching(
          /^\[REDIS_UNREACHABLE\] Redis is unreachable, so locks cannot be acquired until it is back: .*ECONN/,
        ),
        '[REDIS_RECOVERED] Redis is back.',
      ]);
    }
  });

  test('a holder detects a half-open connection, and renews over a new one before the lease expires', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
    const lost = recordEvents(client, 'lost');
    const lock = await client.acquire('order', { ttl: '4s' });
    const failed = recordEvents(client, 'renewalFailed');
    proxy.freeze();
    await waitFor(() => failed.length > 0);
    await fixture.untilRenewed('order', 2);
    expect([lock.held, lost]).toEqual([true, []]);
    expect(await withFrozenClock(async () => lock.release())).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('waiters replace a half-open connection, and one of them is served', async () => {
    const holder = fixture.client();
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
    await openInboxes(fixture, client);
    const first = await holder.acquire('order', { ttl: '1m' });
    const waiting = Array.from({ length: 10 }, async () => client.run('order', () => true, { wait: '1m' }));
    await untilQueued(fixture, 'order', 1);
    proxy.freeze();
    await first.release();
    expect(await Promise.all(waiting)).toEqual(Array.from({ length: 10 }, () => true));
    await fixture.expectNothingLeft();
  });

  test('a release on a half-open connection settles within its time limit, and is repeated over a new connection', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
    const lock = await client.acquire('order', { ttl: '1m' });
    proxy.freeze();
    const started = performance.now();
    expect(await lock.release()).toBe('unknown');
    expect(performance.now() - started).toBeLessThan(3_000);
    await waitFor(async () => fixture.isFree('order'));
    await fixture.expectNothingLeft();
  });

  test('many waiters are still served one at a time through repeated outages, and leave nothing behind', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    const other = fixture.client();
    const { failures, overlaps } = await takeTurns([client, other], 100, () => proxy.cut(), 200);
    expect(failures).toEqual([]);
    expect(overlaps).toBe(0);
    await fixture.expectNothingLeft();
  });
});
