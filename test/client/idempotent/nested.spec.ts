import { describe, expect, test } from '@jest/globals';
import { LockLostError, LockShutdownError, LockTimeoutError } from 'nestjs-redis-lock/core';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { MemoryFixture } from '../../support/fixtures/memory-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { counted } from './counted.js';

describeWithRedis('Nested idempotent calls', () => {
  const fixture = LockFixture.use();

  test('with the same key, as with super.pay(), are part of the outer call, whose result is stored', async () => {
    const client = fixture.client();
    const { work, runs } = counted(() => 'inner');
    const outer = async (): Promise<string[]> => [
      await client.idempotent('pay', work),
      await client.idempotent('pay', work),
      await client.idempotent('other', work),
    ];
    expect(await client.idempotent('pay', outer)).toEqual(['inner', 'inner', 'inner']);
    expect(runs()).toBe(3);
    expect(await client.idempotent('pay', work)).toEqual(['inner', 'inner', 'inner']);
    expect(await client.idempotent('other', work)).toBe('inner');
    expect(runs()).toBe(3);
    const waits = async (): Promise<number> => client.idempotent('strict', () => 1, { reentrant: false, wait: 50 });
    expect(await rejection(client.idempotent('strict', waits))).toBeInstanceOf(LockTimeoutError);
  });

  test('in parallel inside a lock on their key run once, and share the result', async () => {
    const client = fixture.client();
    const { work, runs } = counted((run) => run);
    const results = await client.run('pay', async () =>
      Promise.all([1, 2, 3].map(async () => client.idempotent('pay', work))),
    );
    expect(results).toEqual([1, 1, 1]);
    expect(runs()).toBe(1);
  });

  test('inside a lock that Redis has lost throw LockLostError in both calls, and store nothing', async () => {
    const client = fixture.client();
    const outer = client.run('pay', async ({ signal }) => {
      const error = await rejection(
        client.idempotent('pay', async () => {
          await fixture.redis.del(fixture.redisKey('pay'));
          return 'lost';
        }),
      );
      expect(error).toMatchObject({ code: 'LOCK_LOST', reason: 'taken', result: 'lost' });
      expect(signal.aborted).toBe(true);
    });
    expect(await rejection(outer)).toBeInstanceOf(LockLostError);
    expect(await client.idempotent('pay', () => 'again')).toBe('again');
  });

  test('on a closed client are rejected at once, without waiting for Redis', async () => {
    const client = fixture.client({ commandTimeout: '5m' });
    await connected(client);
    await client.close();
    expect(await rejection(client.idempotent('pay', () => 1))).toBeInstanceOf(LockShutdownError);
  });

  test('that outlive the outer call count as separate calls', async () => {
    const client = fixture.client();
    const over = deferred();
    const { child } = await (async () => {
      const left: { child?: Promise<string> } = {};
      await client.idempotent('pay', () => {
        left.child = over.promise.then(async () => client.idempotent('pay', () => 'child'));
        return 'parent';
      });
      return left;
    })();
    over.resolve();
    expect(await child).toBe('parent');
  });
});

describe('An idempotent call inside a lock on its key', () => {
  const fixture = MemoryFixture.use();

  test('runs again once its result has expired', async () => {
    const { client } = fixture.client({ store: fixture.store });
    await client.run('pay', async () => {
      await client.idempotent('pay', () => 'first', { keep: '5s' });
      await fixture.pass(6_000);
      expect(await client.idempotent('pay', () => 'second')).toBe('second');
    });
  });
});
