import { expect, test } from '@jest/globals';
import { LockLostError } from 'nestjs-redis-lock/core';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { aborted, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';

describeWithRedisServer('Holding: Redis is unreachable', () => {
  const fixture = LockFixture.use();

  test('the signal aborts when Redis hangs during the work, and the work sees the loss', async () => {
    const client = fixture.client({ commandTimeout: 300 });
    const error = await rejection(
      client.run(
        'order',
        async (lock) => {
          fixture.server.pause();
          return (await aborted(lock)).reason;
        },
        { ttl: '1500ms' },
      ),
    );
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ reason: 'expired', result: expect.any(LockLostError) });
    fixture.server.resume();
    await fixture.expectNothingLeft();
  });

  test('a client with holders and waiters can close while Redis is down', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 200 });
    await client.acquire('order', { ttl: '1m' });
    const waiting = rejection(client.acquire('order', { wait: '1m' }));
    proxy.close();
    await client.close();
    expect(await waiting).toMatchObject({ code: 'LOCK_SHUTDOWN' });
  });

  test.each(['kill', 'pause'] as const)(
    'a process that holds, waits, renews and releases exits by itself without a crash when Redis is gone (%s)',
    async (disaster) => {
      const process = fixture.process(new URL('./out-of-reach.mjs', import.meta.url), {});
      await process.waitForEvent('holding');
      if (disaster === 'kill') await fixture.server.kill();
      else fixture.server.pause();
      process.writeLine('gone');
      try {
        const { outcomes } = await process.waitForEvent('settled');
        expect(outcomes).toEqual({
          held: { LOCK_LOST: 20 },
          queued: { LOCK_UNAVAILABLE: 20 },
          released: { unknown: 20 },
        });
        expect(await process.exit()).toEqual({ code: 0, signal: null });
        expect(process.errors).not.toMatch(/error|reject/i);
      } finally {
        if (disaster === 'kill') await fixture.server.restart();
      }
    },
  );

  test('the process in the tests above does exit with an error on an unhandled rejection', async () => {
    const process = fixture.process(new URL('./out-of-reach.mjs', import.meta.url), { unhandled: true });
    expect(await process.exit()).toEqual({ code: 1, signal: null });
    expect(process.errors).toMatch(/nobody handles this/);
  });
});
