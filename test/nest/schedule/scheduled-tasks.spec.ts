import { expect, test } from '@jest/globals';
import { Injectable, type ModuleMetadata, type Type } from '@nestjs/common';
import { Cron, Interval, ScheduleModule, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import type { TestingModule } from '@nestjs/testing';
import { CronTime } from 'cron';
import { CronLocked, currentLock, RedisLockModule } from 'nestjs-redis-lock';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';
import { leftOf, waitFor } from '../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

describeWithRedis('A scheduled task', () => {
  const fixture = NestFixture.use();

  const app = async (type: Type, imports?: NonNullable<ModuleMetadata['imports']>): Promise<TestingModule> =>
    fixture.compile({ imports: imports ?? [ScheduleModule.forRoot(), fixture.lockModule()], providers: [type] });

  const warnings = (): string[] => fixture.logs.of('warn').map(String);

  test.each(['before', 'after'])(
    'causes a startup warning if minHold exceeds the period, with ScheduleModule %s ours',
    async (order) => {
      @Injectable()
      class Jobs {
        @Cron('0 * * * * *')
        @CronLocked('each-minute', { minHold: '61s' })
        async eachMinute(): Promise<void> {}

        @CronLocked('weekdays', { minHold: '20h' })
        @Cron('0 9,12 * * 1-5')
        async weekdays(): Promise<void> {}

        @Interval(3_600_000)
        @CronLocked('hourly', { minHold: '2h' })
        async hourly(): Promise<void> {}

        @Cron('0 * * * * *')
        @CronLocked('fits', { minHold: '1m' })
        async fits(): Promise<void> {}

        @Timeout(3_600_000)
        @CronLocked('once', { minHold: '1h' })
        async once(): Promise<void> {}
      }
      const imports = [ScheduleModule.forRoot(), fixture.lockModule()];
      await app(Jobs, order === 'before' ? imports : imports.reverse());
      await waitFor(() => warnings().length === 3);
      expect(warnings().sort()).toEqual([
        expect.stringContaining('Jobs.eachMinute: "minHold" is 61000 ms, and the next tick comes after 60000 ms'),
        expect.stringContaining('Jobs.hourly: "minHold" is 7200000 ms, and the next tick comes after 3600000 ms'),
        expect.stringContaining('Jobs.weekdays: "minHold" is 72000000 ms, and the next tick comes after 10800000 ms'),
      ]);
    },
  );

  test("may have the name of another instance's task", async () => {
    @Injectable()
    class Jobs {
      @Cron('0 0 1 1 *')
      @CronLocked('report')
      async one(): Promise<void> {}

      @Cron('0 0 1 1 *')
      @CronLocked('report', { instance: 'payments' })
      async elsewhere(): Promise<void> {}
    }
    const payments = RedisLockModule.forRoot({
      name: 'payments',
      connection: sharedRedisUrl(),
      prefix: `${fixture.prefix}:p`,
    });
    await app(Jobs, [ScheduleModule.forRoot(), fixture.lockModule(), payments]);
    expect(warnings()).toEqual([]);
  });

  test('fails the startup if both its class and a subclass are providers', async () => {
    @Injectable()
    class Base {
      @Cron('0 0 1 1 *')
      @CronLocked('report')
      async report(): Promise<void> {}
    }
    @Injectable()
    class Derived extends Base {}
    const starting = fixture.compile({
      imports: [ScheduleModule.forRoot(), fixture.lockModule()],
      providers: [Base, Derived],
    });
    await expect(starting).rejects.toThrow('Base.report and Derived.report');
  });

  test('runs at most once in nine tenths of the period with @Interval on two nodes', async () => {
    const PERIOD_MS = 400;
    const tokens: number[] = [];
    @Injectable()
    class Jobs {
      @Interval(PERIOD_MS)
      @CronLocked('poll')
      async poll(): Promise<void> {
        tokens.push(currentLock().fencingToken);
      }
    }
    await Promise.all([app(Jobs), app(Jobs)]);
    await waitFor(() => tokens.length >= 6, { timeoutMs: 40_000 });
    // A token is Redis's time in µs.
    const gaps = tokens.slice(1).map((token, index) => (token - Number(tokens[index])) / 1_000);
    expect(Math.min(...gaps)).toBeGreaterThanOrEqual(PERIOD_MS * 0.9 - 1);
  });

  test('treats a direct call as the tick if one was due in the last minute, and otherwise just runs it', async () => {
    let runs = 0;
    @Injectable()
    class Jobs {
      @Cron('0 0 29 2 1', { name: 'rare' })
      @CronLocked('rare')
      async rare(): Promise<void> {
        runs++;
      }
    }
    // A node whose first check of the record finds another's run may take the task's lock, and so prevent the next run.
    const first = await app(Jobs);
    await waitFor(async () => fixture.redis.exists(`${fixture.redisKey('scheduler-settings:rare')}:answer`));
    await first.get(Jobs).rare();
    const second = await app(Jobs);
    await second.get(Jobs).rare();
    expect(runs).toBe(2);

    const nodes = [first, second];
    const call = async (): Promise<unknown> => Promise.allSettled(nodes.map(async (node) => node.get(Jobs).rare()));
    const skipped = nodes.map((node) => recordEvents(locksOf(node), 'skipped'));
    // The job's current schedule applies, not the one that it started with.
    const tick = Date.now() - 1_000;
    for (const node of nodes) {
      const job = node.get(SchedulerRegistry).getCronJob('rare');
      job.cronTime = new CronTime(new Date(tick));
    }
    await call();
    await call();
    expect(runs).toBe(3);
    expect(skipped.flat().filter((event) => event.tick === tick).length).toBeGreaterThanOrEqual(2);
    // A node that checks the record in the background briefly takes the lock of the settings, or that of the task.
    const tickKey = `scheduler:rare:${new Date(tick).toISOString()}`;
    expect(await fixture.isLocked(tickKey)).toBe(true);
    const others = async (): Promise<string[]> => (await fixture.lockedKeys()).filter((key) => key !== tickKey);
    expect(await leftOf(others, { timeoutMs: 10_000 })).toEqual([]);
  });

  test('rejects the options of other lock types when the class is defined', () => {
    const define = (options: object): unknown => CronLocked('x', options)({}, 'x', { value: async () => undefined });
    expect(() => define({ permits: 2 })).toThrow(
      /@CronLocked on Object\.x: option "permits" does not apply to scheduled tasks/,
    );
    expect(() => define({ mode: 'read' })).toThrow(/"mode" does not apply to scheduled tasks/);
  });
});
