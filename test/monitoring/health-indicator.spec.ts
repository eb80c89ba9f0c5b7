import { expect, test } from '@jest/globals';
import { HealthIndicatorService } from '@nestjs/terminus';
import { LockService } from 'nestjs-redis-lock';
import { LockHealthIndicator } from 'nestjs-redis-lock/terminus';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { CommandLog } from '../support/inspecting/command-log.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis, newRedis, testWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { healthApp } from './health-app.js';

describeWithRedis('LockHealthIndicator', () => {
  const fixture = NestFixture.use();

  testWithRedisServer('sends Redis one request a second, however many callers check', async () => {
    const { url } = await fixture.ownRedis();
    const indicator = (await fixture.module({ ...healthApp, lock: { connection: url } })).get(LockHealthIndicator);
    const redis = newRedis(url);
    fixture.closeLater(() => redis.disconnect());
    const log = await CommandLog.start(redis);
    fixture.closeLater(() => log.stop());
    const pings = async (): Promise<number> => (await log.ofKey(`${fixture.prefix}:ping`)).length;
    const checkAll = async (): Promise<unknown[]> =>
      Promise.all(Array.from({ length: 1_000 }, async () => indicator.isHealthy()));

    const started = performance.now();
    const results = await checkAll();
    expect(new Set(results.map((result) => JSON.stringify(result))).size).toBe(1);
    expect(await pings()).toBe(1);
    await waitFor(async () => {
      await checkAll();
      return (await pings()) >= 3;
    });
    const seconds = (performance.now() - started) / 1_000;
    expect(seconds).toBeGreaterThanOrEqual(2);
    expect(await pings()).toBeLessThanOrEqual(1 + seconds);
  });

  test('reports up with the problems if terminus has no degraded status', async () => {
    const module = await fixture.module(healthApp);
    const problems = [{ reason: 'polling', message: 'Allow pub/sub.' }] as const;
    module.get(LockService).health = async () => ({
      status: 'degraded',
      roundTripMs: 1.26,
      problems,
      watchdog: 'main',
    });
    const details = { roundTripMs: 1.3, problems };
    const indicator = module.get(LockHealthIndicator);
    expect(await indicator.isHealthy('redis')).toEqual({ redis: { status: 'degraded', ...details } });
    const terminus = module.get(HealthIndicatorService);
    const check = terminus.check.bind(terminus);
    terminus.check = (key) => Object.assign(check(key), { degraded: undefined });
    expect(await indicator.isHealthy('redis')).toEqual({ redis: { status: 'up', ...details } });
  });

  test('rejects an unknown instance and invalid options', async () => {
    const indicator = (await fixture.module(healthApp)).get(LockHealthIndicator);
    expect(await rejection(indicator.isHealthy('locks', { instance: 'payments' }))).toMatchObject({
      code: 'LOCK_ARGUMENT',
      message: expect.stringContaining("import RedisLockModule.forRoot({ name: 'payments' })"),
    });
    for (let n = 0; n < 2; n++) {
      expect(await rejection(indicator.isHealthy('locks', { timeout: -1 }))).toMatchObject({ code: 'LOCK_ARGUMENT' });
    }
    expect(await indicator.isHealthy()).toMatchObject({ locks: { status: 'up' } });
  });
});
