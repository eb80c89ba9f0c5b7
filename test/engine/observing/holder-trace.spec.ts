import { describe, expect, test } from '@jest/globals';
import { LockTimeoutError } from 'nestjs-redis-lock/core';
import { STORE_TRACE_AFTER_MS } from '../../../libs/redis-lock/src/engine/observing/holder-trace.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { RecordedTelemetry } from '../../support/doubles/recorded-telemetry.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { timingOut } from '../../support/time/timing-out.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('The trace of a holder', () => {
  const fixture = LockFixture.use();

  const traceIn = async (key: string): Promise<string | null> => fixture.redis.get(`${fixture.redisKey(key)}:trace`);

  test('is found by a waiter in another process, and then expires', async () => {
    const [theirs, ours] = [new RecordedTelemetry(), new RecordedTelemetry()];
    const holder = await fixture.client({ telemetry: theirs }).acquire('a');
    const client = fixture.client({ telemetry: ours });
    await waitFor(async () => (await traceIn('a')) !== null);
    const late = await timingOut(fixture, 'a', async () => client.acquire('a', { wait: 300 }));
    expect(late).toBeInstanceOf(LockTimeoutError);
    const next = client.acquire('a', { wait: '1m' });
    await waitFor(() => (client.stats().templates[0]?.oldestWaiterMs ?? 0) > 100);
    await holder.release();
    await (await next).release();
    expect(await Promise.all(ours.behind)).toEqual(['trace 1', 'trace 1']);
    await fixture.expectNothingLeft();
  });
});

describe('The trace of a holder, on virtual time', () => {
  const fixture = VirtualFixture.use();

  test.each([
    ['is written once the lock has lasted a while', true, STORE_TRACE_AFTER_MS + 2, 1],
    ['is not written for a shorter lock', true, STORE_TRACE_AFTER_MS - 2, 0],
    ['is not written without telemetry', false, 5_000, 0],
  ])('%s', async (_, isObserved, heldMs, writes) => {
    const log = await fixture.commandLog();
    const client = fixture.client(isObserved ? { telemetry: new RecordedTelemetry() } : {});
    await client.run('a', async () => fixture.sleep(heldMs));
    expect(await log.ofKey(`${fixture.redisKey('a')}:trace`)).toHaveLength(writes);
  });
});
