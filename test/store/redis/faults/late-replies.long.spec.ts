import { expect, test } from '@jest/globals';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { pass, untilListening, untilQueued } from '../../../support/inspecting/queue.js';

describeWithRedisServer('A grant that arrives while an earlier attempt is in flight', () => {
  const fixture = LockFixture.use();

  test('stays held and exclusive if the late reply is the same grant', async () => {
    const holder = fixture.client();
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: '5s' });
    const first = await holder.acquire('order', { ttl: '1m' });
    // With minHold, a grant is confirmed before the work starts.
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m', minHold: 1 });
    await untilListening(fixture, 1);
    await untilQueued(fixture, 'order', 1);
    await pass(100);

    const log = await fixture.commandLog();
    proxy.hold('answers');
    proxy.hold('messages');
    await first.release();
    // The waiter polls, and Redis replies that it has been granted the lock.
    await waitFor(async () => (await log.count('acquire')) === 1);
    proxy.release('messages');
    await waitFor(async () => (await log.count('renew')) === 1);
    proxy.release('answers');

    const lock = await acquiring;
    await lock.extend();
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    expect(await log.count('release')).toBe(1);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('stays held and exclusive if the late reply names another holder', async () => {
    const holder = fixture.client();
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: '5s' });
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m', minHold: 1 });
    await untilListening(fixture, 1);
    await untilQueued(fixture, 'order', 1);
    await pass(100);

    const log = await fixture.commandLog();
    proxy.hold('answers');
    // The waiter polls, and Redis replies that the lock is held.
    await waitFor(async () => (await log.count('acquire')) === 1);
    await first.release();
    await waitFor(async () => (await log.count('renew')) === 1);
    proxy.release('answers');

    const lock = await acquiring;
    await lock.extend();
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    expect(await log.count('release')).toBe(1);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });
});
