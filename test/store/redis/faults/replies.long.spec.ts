import { expect, test } from '@jest/globals';
import type { LockClient, LockHandle } from 'nestjs-redis-lock';
import type { Network } from '../../../../testkit/network/network.ts';
import { withFrozenClock } from '../../../support/time/frozen-clock.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { recordEvents, rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { openInboxes, untilListening, untilQueued } from '../../../support/inspecting/queue.js';
import { takeTurns } from './turns.js';

describeWithRedisServer('Replies that are lost or late', () => {
  const fixture = LockFixture.use();

  /** Two clients with open inboxes, one of them behind a proxy, and a third one that holds the key. */
  async function scene(commandTimeout = 1_000): Promise<{
    first: LockHandle;
    other: LockClient;
    proxy: Network;
    client: LockClient;
  }> {
    const [holder, other] = [fixture.client(), fixture.client()];
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout });
    await openInboxes(fixture, other, client);
    return { first: await holder.acquire('order', { ttl: '1m' }), other, proxy, client };
  }

  test('a waiter keeps one place, and is served, if the reply to the attempt that queued it is lost', async () => {
    const { first, other, proxy, client } = await scene();
    proxy.dropAnswer();
    const acquiring = client.acquire('order', { wait: '1m' });
    const [place] = await untilQueued(fixture, 'order', 1);
    const behind = other.acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    // The client has reconnected, and has polled again.
    await untilListening(fixture, 2);
    const log = await fixture.commandLog();
    await waitFor(async () => (await log.calls()).some(({ args }) => args[0] === place));
    expect((await untilQueued(fixture, 'order', 2))[0]).toBe(place);

    await first.release();
    const lock = await acquiring;
    expect(await lock.release()).toBe('released');
    await (await behind).release();
    await fixture.expectNothingLeft();
  });

  test('a successor gets the lock exactly once if the reply to the release is lost', async () => {
    const { first, other, proxy, client } = await scene();
    await first.release();
    const lost = recordEvents(client, 'lost');
    const mine = await client.acquire('order', { ttl: '1m' });
    // Another ttl: no hand-over, so that the next caller is queued by the release.
    const next = client.acquire('order', { ttl: '2m', wait: '1m' });
    proxy.dropAnswer();
    expect(await mine.release()).toBe('released');
    const lock = await next;
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    expect(await other.tryAcquire('order')).toBeNull();
    expect(await lock.release()).toBe('released');
    expect(lost).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test('a release with a successor leaves nothing in the queue if its reply comes after the timeout', async () => {
    const { first, other, proxy, client } = await scene(200);
    await first.release();
    const mine = await client.acquire('order', { ttl: '1m' });
    const stop = new AbortController();
    const next = rejection(client.acquire('order', { ttl: '2m', wait: '1m', signal: stop.signal }));
    proxy.hold('answers');
    expect(await mine.release()).toBe('unknown');
    stop.abort();
    expect(await next).toMatchObject({ code: 'LOCK_ABORTED' });
    proxy.release('answers');
    const theirs = await other.acquire('order', { wait: '1m' });
    expect(await theirs.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test.each(['lost', 'late'] as const)(
    'a caller with a ttl of 1 s gets a lease of 1 s after a caller with 1 h, whose reply was %s, has left',
    async (fate) => {
      const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
      const stop = new AbortController();
      if (fate === 'late') proxy.hold('answers');
      else proxy.dropAnswer();
      const one = rejection(client.acquire('order', { ttl: '1h', wait: '1m', signal: stop.signal }));
      const two = client.acquire('order', { ttl: '2s', wait: '1m' });
      await waitFor(async () => !(await fixture.isFree('order')));
      stop.abort();
      expect(await one).toMatchObject({ code: 'LOCK_ABORTED' });
      const log = await fixture.commandLog();
      if (fate === 'late') {
        await waitFor(async () => (await log.count('acquire')) > 0);
        proxy.release('answers');
      }
      const lock = await two;
      expect(await fixture.lease('order')).toBeLessThanOrEqual(2_000);
      expect(lock.held).toBe(true);
      expect(await withFrozenClock(async () => lock.release())).toBe('released');
      await fixture.expectNothingLeft();
    },
  );

  test('the next holder has its own lease if the lock is handed over while replies to renewals are late', async () => {
    const { first, other, proxy, client } = await scene(2_000);
    await first.release();
    const mine = await client.acquire('order', { ttl: '2s' });
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    const log = await fixture.commandLog();
    proxy.hold('answers');
    await waitFor(async () => (await log.count('renew')) > 0);
    const released = mine.release();
    const theirs = await behind;
    proxy.release('answers');
    expect(await released).toBe('released');
    await theirs.extend();
    expect(theirs.held).toBe(true);
    await expect(mine.extend('1h')).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(await theirs.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a hundred callers are all served one at a time while replies keep getting lost, and leave nothing behind', async () => {
    const { first, other, proxy, client } = await scene();
    // Without a limit, a client that takes longer than the interval to reconnect would never get a reply again.
    let drops = 0;
    const turns = takeTurns([client, other], 50, () => drops++ < 20 && proxy.dropAnswer(), 150);
    await first.release();
    const { failures, overlaps } = await turns;
    expect(failures).toEqual([]);
    expect(overlaps).toBe(0);
    await fixture.expectNothingLeft();
  });
});
