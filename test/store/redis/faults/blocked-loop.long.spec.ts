import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { withFrozenClock } from '../../../support/time/frozen-clock.js';
import { connected } from '../../../support/time/connected.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { recordEvents } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { openInboxes, untilQueued } from '../../../support/inspecting/queue.js';

describeWithRedisServer('When the event loop is blocked while replies wait in the socket,', () => {
  const fixture = LockFixture.use();

  const warned = (): string[] => fixture.warnings.filter((warning) => /unreachable/.test(warning));

  /** On a busy machine, even connecting can take longer than 100 ms, and that is logged. */
  async function settled(client: LockClient): Promise<void> {
    await connected(client);
    fixture.warnings.length = 0;
  }

  /** Longer than any time limit of a client whose commandTimeout is 100 ms. */
  function block(ms = 600): void {
    const until = performance.now() + ms;
    while (performance.now() < until);
  }

  /** Waits until the last command has been sent, but its reply hasn't been read yet. */
  const sent = async (): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve));
  };

  test('an acquire succeeds, because Redis replied in time', async () => {
    const client = fixture.client({ commandTimeout: 100 });
    await settled(client);
    const acquiring = client.acquire('order', { ttl: '1m', wait: 0 });
    await sent();
    block();
    const lock = await acquiring;
    expect(await withFrozenClock(async () => lock.release())).toBe('released');
    expect(warned()).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test('a release succeeds', async () => {
    const client = fixture.client({ commandTimeout: 100 });
    const lock = await client.acquire('order', { ttl: '1m' });
    await settled(client);
    const releasing = lock.release();
    await sent();
    block();
    expect(await releasing).toBe('released');
    expect(warned()).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test('a renewal keeps the lock, and reports no failure', async () => {
    const client = fixture.client({ commandTimeout: 100 });
    const lock = await client.acquire('order', { ttl: '3s' });
    const log = await fixture.commandLog();
    await waitFor(async () => (await log.count('renew')) > 0);
    await settled(client);
    const failed = recordEvents(client, 'renewalFailed');
    const extending = lock.extend();
    await sent();
    block();
    await extending;
    expect([lock.held, failed, warned()]).toEqual([true, [], []]);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('a waiter that was granted the lock meanwhile holds it afterwards', async () => {
    const [holder, client] = [fixture.client(), fixture.client({ commandTimeout: 100 })];
    await openInboxes(fixture, client);
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    await settled(client);
    const releasing = first.release();
    await sent();
    block();
    await releasing;
    const lock = await acquiring;
    await withFrozenClock(async () => lock.extend());
    expect(await withFrozenClock(async () => lock.release())).toBe('released');
    expect(warned()).toEqual([]);
    await fixture.expectNothingLeft();
  });
});
