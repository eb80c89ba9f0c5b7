import { expect, test } from '@jest/globals';
import { Injectable, type ModuleMetadata } from '@nestjs/common';
import { Cron, Interval, ScheduleModule, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import { CronLocked, currentLock, Locked } from 'nestjs-redis-lock';
import { connected } from '../../support/time/connected.js';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

/** A schedule that doesn't fire during a test. The tests fire the jobs manually. */
const NEVER = '0 0 29 2 1';

@Injectable()
class Jobs {
  /** The key that each run held. */
  readonly runs: string[] = [];

  @Locked('nightly', { wait: 0, onBusy: 'skip' })
  @Cron(NEVER, { name: 'locked-above' })
  async lockedAbove(): Promise<void> {
    this.runs.push(currentLock().key);
  }

  @Cron(NEVER, { name: 'locked-below' })
  @Locked('nightly', { wait: 0, onBusy: 'skip' })
  async lockedBelow(): Promise<void> {
    this.runs.push(currentLock().key);
  }

  @CronLocked('above')
  @Cron(NEVER, { name: 'cron-locked-above' })
  async cronLockedAbove(): Promise<void> {
    this.runs.push(currentLock().key);
  }

  @Cron(NEVER, { name: 'cron-locked-below' })
  @CronLocked('below')
  async cronLockedBelow(): Promise<void> {
    this.runs.push(currentLock().key);
  }
}

const JOBS = [
  { job: 'locked-above', key: 'nightly' },
  { job: 'locked-below', key: 'nightly' },
  { job: 'cron-locked-above', key: 'scheduler:above' },
  { job: 'cron-locked-below', key: 'scheduler:below' },
];

describeWithRedis('A locked job of @nestjs/schedule', () => {
  const fixture = NestFixture.use();

  const importOrders: { order: string; imports: () => NonNullable<ModuleMetadata['imports']> }[] = [
    { order: 'before', imports: () => [ScheduleModule.forRoot(), fixture.lockModule()] },
    { order: 'after', imports: () => [fixture.lockModule(), ScheduleModule.forRoot()] },
  ];

  test.each(JOBS)('is registered under its name: $job', async ({ job }) => {
    const app = await fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Jobs] });
    expect([...app.get(SchedulerRegistry).getCronJobs().keys()].sort()).toEqual(JOBS.map((each) => each.job).sort());
    // A job that doesn't wait is skipped while the connection to Redis isn't ready.
    await connected(locksOf(app));
    await app.get(SchedulerRegistry).getCronJob(job).fireOnTick();
    await waitFor(() => app.get(Jobs).runs.length === 1);
    await fixture.expectNothingLocked();
  });

  for (const { order, imports } of importOrders) {
    test.each(JOBS)(`takes its lock if ScheduleModule is imported ${order} ours: $job`, async ({ job, key }) => {
      const app = await fixture.compile({ imports: imports(), providers: [Jobs] });
      const { runs } = app.get(Jobs);
      const cron = app.get(SchedulerRegistry).getCronJob(job);
      const [acquired, refused] = [recordEvents(locksOf(app), 'acquired'), recordEvents(locksOf(app), 'refused')];

      const elsewhere = await fixture.lockElsewhere(key);
      await cron.fireOnTick();
      await waitFor(() => refused.length === 1);
      expect(refused[0]).toMatchObject({ key, code: 'LOCK_BUSY' });
      expect(runs).toEqual([]);

      await elsewhere.release();
      await cron.fireOnTick();
      await waitFor(() => runs.length === 1);
      expect(runs).toEqual([key]);
      expect(acquired).toHaveLength(1);
      await fixture.expectNothingLocked();
      // A firing by hand is a direct call, whose rejection the scheduler logs.
      expect(fixture.logs.of('error')).toHaveLength(key.startsWith('scheduler:') ? 1 : 0);
    });
  }

  test('is registered and locked with @Interval and @Timeout', async () => {
    const [interval, timeout] = [deferred<string>(), deferred<string>()];
    @Injectable()
    class Timers {
      @CronLocked('interval')
      @Interval('interval', 20)
      async interval(): Promise<void> {
        interval.resolve(currentLock().key);
      }

      @Timeout('timeout', 20)
      @Locked('timeout')
      async timeout(): Promise<void> {
        timeout.resolve(currentLock().key);
      }
    }
    await fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Timers] });
    expect(await interval.promise).toBe('scheduler:interval');
    expect(await timeout.promise).toBe('timeout');
  });

  test('follows the topmost of @Cron and @Interval, as the scheduler does', async () => {
    const start = async (upper: MethodDecorator, lower: MethodDecorator) => {
      class Reports {
        @upper
        @lower
        @CronLocked('report', { attempts: 2 })
        async write(): Promise<void> {}
      }
      return fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Reports] });
    };
    const registry = (await start(Cron(NEVER), Interval(60_000))).get(SchedulerRegistry);
    expect([registry.getCronJobs().size, registry.getIntervals()]).toEqual([1, []]);
    await expect(start(Interval(60_000), Cron(NEVER))).rejects.toThrow('need a cron schedule');
  });
});
