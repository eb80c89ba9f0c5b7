import { afterEach, expect, test } from '@jest/globals';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { coreOf } from '../../../../libs/redis-lock/src/client/core-of.js';

describeWithRedisServer('A Redis that runs out of memory during the work', () => {
  const fixture = LockFixture.use();
  const fill = async (): Promise<unknown> => fixture.redis.config('SET', 'maxmemory', '1');
  afterEach(async () => fixture.redis.config('SET', 'maxmemory', '0'));

  test('stores its result, but refuses new work', async () => {
    const client = fixture.client();
    expect(await client.idempotent('pay', fill)).toBe('OK');
    expect(await client.idempotent('pay', () => 'again')).toBe('OK');
    expect(await rejection(client.idempotent('refund', () => 1, { wait: 0 }))).toMatchObject({
      what: expect.stringContaining('out of memory'),
    });
  });

  test('lets a holder of permits leave after its members hash has expired', async () => {
    const client = fixture.client();
    const { store } = coreOf(client).deps;
    const member = { key: 'pool', member: 'a#1', share: { permits: 1, limit: 1 } };
    await store.acquire({ ...member, leaseMs: 60_000, withinMs: 10_000 });
    await fixture.redis.del(`${fixture.redisKey('pool')}:members`);
    await fill();
    expect(await store.release({ ...member, minHoldMs: 0 })).toEqual({ status: 'released' });
  });

  test("records a task's success", async () => {
    await fixture.client().guard('report', fill, { minHold: 0 })();
    const record = await fixture.redis.get(`${fixture.redisKey('scheduler:report')}:answer`);
    expect(JSON.parse(record ?? '{}')).toMatchObject({ lastSuccess: expect.any(Number) });
  });

  test('keeps the key locked for minHold and for keep', async () => {
    const client = fixture.client();
    const locks = await Promise.all([
      client.acquire('passed'),
      client.acquire('plain', { minHold: '20s' }),
      client.acquire('shared', { minHold: '20s', permits: 2 }),
    ]);
    locks[0].serialize({ keep: '20s' });
    await fill();
    for (const lock of locks) expect(await lock.release()).toBe('kept');
  });
});
