import { describe, expect, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock/core';
import { freePort, startRedis } from '../../../testkit/servers/index.ts';
import { expectBetween } from '../../support/assertions/bounds.js';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { openInboxes, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedis, testWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('Acquiring: Redis is unreachable', () => {
  const fixture = LockFixture.use();

  test('rejects as unavailable if Redis was never reachable', async () => {
    const client = fixture.client({ connection: `redis://127.0.0.1:${await freePort()}` });
    const error = await rejection(client.acquire('order', { wait: 300 }));
    expect(error).toBeInstanceOf(LockUnavailableError);
    expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', httpStatus: 503, key: 'order' });
  });

  test.each([
    ['a lock', {}],
    ['a semaphore', { permits: 1 }],
  ])('does not blame Redis for a reply about %s that a blocked event loop has not read', async (_, kind) => {
    const client = fixture.client({ commandTimeout: '2s' });
    await connected(client);
    const first = client.acquire('order', { ...kind, wait: '30s' });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_050);
    expect(await client.tryAcquire('order', { ...kind, maxWaiters: 0 })).toBeNull();
    expect(await (await first).release()).toBe('released');
  });

  testWithRedisServer('rejects as unavailable while Redis is down, and acquires once it is back', async () => {
    await using server = await startRedis();
    const client = fixture.client({ connection: server.url });
    await connected(client);
    await server.kill();

    const error = await rejection(client.acquire('order', { wait: 300 }));
    expect(error).toBeInstanceOf(LockUnavailableError);

    await server.restart();
    const lock = await client.acquire('order', { wait: '30s' });
    expect(await lock.release()).toBe('released');
  });

  testWithRedisServer('releases a lock that a hanging Redis acquired anyway, as soon as Redis replies', async () => {
    // Only the replies hang: Redis runs the command, but the client doesn't learn of it.
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
    proxy.hold('answers', 'messages');
    expect(await rejection(client.acquire('order', { ttl: '1m', wait: 0 }))).toBeInstanceOf(LockUnavailableError);
    proxy.release('answers', 'messages');
    await fixture.expectNothingLeft();
    expect(await fixture.redis.exists(`${fixture.prefix}:fence`)).toBe(1);
  });
});

describe('Acquiring: how long it takes to learn that Redis is unreachable', () => {
  const fixture = VirtualFixture.use();

  test.each(['was never reachable', 'has gone down'])('rejects at the deadline if Redis %s', async (why) => {
    const client = fixture.client();
    if (why === 'has gone down') await connected(client);
    fixture.stopServers();
    const { result: error, ms } = await timed(async () => rejection(client.acquire('order', { wait: 300 })));
    expect(error).toBeInstanceOf(LockUnavailableError);
    expectBetween(ms, 300, 301);
  });

  test('rejects wait: 0 as unavailable within four times commandTimeout when Redis hangs, not as busy', async () => {
    const client = fixture.client({ commandTimeout: 300 });
    await connected(client);
    const restore = fixture.cutOff(client);
    const { result: error, ms } = await timed(async () => rejection(client.acquire('order', { wait: 0 })));
    expect(error).toBeInstanceOf(LockUnavailableError);
    expectBetween(ms, 3 * 300, 4 * 300);
    expect(await rejection(client.tryAcquire('order'))).toBeInstanceOf(LockUnavailableError);

    restore();
    await fixture.expectNothingLeft();
  });

  test('rejects a try behind an unanswered call as busy until that command has timed out', async () => {
    const client = fixture.client({ commandTimeout: 1_000 });
    await connected(client);
    const restore = fixture.cutOff(client);
    const first = client.run('order', () => 'ran');
    await fixture.sleep(990);
    expect(await client.tryAcquire('order')).toBeNull();
    await fixture.sleep(20);
    expect(await rejection(client.tryAcquire('order'))).toBeInstanceOf(LockUnavailableError);
    restore();
    expect(await first).toBe('ran');
  });

  test('rejects each queued caller as unavailable at its own deadline when Redis hangs', async () => {
    const client = fixture.client();
    await connected(client);
    const restore = fixture.cutOff(client);
    const waits = [300, 500, 700];
    const errors = await Promise.all(
      waits.map(async (wait) => timed(async () => rejection(client.acquire('order', { wait })))),
    );
    expect(errors.map(({ result }) => result)).toEqual([
      expect.any(LockUnavailableError),
      expect.any(LockUnavailableError),
      expect.any(LockUnavailableError),
    ]);
    for (const [n, wait] of waits.entries()) expectBetween(errors[n]?.ms, wait, wait + 1);

    restore();
    await fixture.expectNothingLeft();
  });

  test('rejects as unavailable, not as timed out, when Redis hangs after replying held, with the deadline before a command times out', async () => {
    const [holder, client] = [fixture.client(), fixture.client({ commandTimeout: 1_000 })];
    await openInboxes(fixture, client);
    const lock = await holder.acquire('order', { ttl: '1m' });

    // The last poll becomes overdue only 40 ms before the deadline.
    const acquiring = rejection(client.acquire('order', { wait: 900 }));
    await untilQueued(fixture, 'order', 1);
    const restore = fixture.cutOff(client);
    expect(await acquiring).toBeInstanceOf(LockUnavailableError);

    restore();
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('rejects as unavailable, not as timed out, when Redis hangs after replying held, with the deadline after commands have timed out', async () => {
    const [holder, client] = [
      fixture.client(),
      fixture.client({ commandTimeout: 500, backoff: { initial: 10, max: 20 } }),
    ];
    const lock = await holder.acquire('order', { ttl: '1m' });
    const log = await fixture.commandLog();

    const acquiring = rejection(client.acquire('order', { wait: 3_200 }));
    await waitFor(async () => (await log.count('acquire')) > 0);
    const restore = fixture.cutOff(client);
    expect(await acquiring).toBeInstanceOf(LockUnavailableError);

    restore();
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test("acquires nothing when Redis wakes up after the command's deadline", async () => {
    const client = fixture.client({ commandTimeout: 300 });
    await connected(client);
    const restore = fixture.cutOff(client);
    expect(await rejection(client.acquire('order', { ttl: '1m', wait: 0 }))).toBeInstanceOf(LockUnavailableError);
    await fixture.sleep(500);
    restore();
    await fixture.expectNothingLeft();
    await fixture.sleep(100);
    // Redis hasn't even issued a token.
    expect(await fixture.redisKeys()).toEqual([]);
  });

  test('rejects pending calls at once on close if Redis was never reachable, without waiting for their timeouts', async () => {
    fixture.stopServers();
    const client = fixture.client({ commandTimeout: '1m' });
    const pending = [rejection(client.isLocked('order')), rejection(client.acquire('order', { wait: '1h' }))];
    await client.close();
    const { result, ms } = await timed(async () => Promise.all(pending));
    expect(result).toMatchObject([{ code: 'LOCK_UNAVAILABLE' }, { code: 'LOCK_SHUTDOWN' }]);
    expect(ms).toBe(0);
  });
});
