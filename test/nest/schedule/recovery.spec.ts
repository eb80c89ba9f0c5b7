import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { Injectable, type Type } from '@nestjs/common';
import { Cron, Interval, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test, type TestingModule } from '@nestjs/testing';
import { CronJob } from 'cron';
import {
  CronLocked,
  currentTask,
  LockService,
  MemoryLockStore,
  RedisLockModule,
  type CurrentTask,
} from 'nestjs-redis-lock';
import { RecordingLockService } from 'nestjs-redis-lock/testing';
import { letPass } from '../../support/no-time.js';

const TICK = Date.UTC(2026, 0, 5, 2);

describe('@CronLocked with catchUp and attempts', () => {
  const apps: TestingModule[] = [];
  let [store, runs, caught] = [new MemoryLockStore(), [] as CurrentTask[], [] as unknown[]];

  function Swallow(_target: object, _name: string, descriptor: PropertyDescriptor): void {
    const method: () => Promise<unknown> = descriptor.value;
    descriptor.value = async function (this: object): Promise<unknown> {
      return method.call(this).catch((error: unknown) => caught.push(error));
    };
  }

  @Injectable()
  class Invoices {
    private readonly result = 'exported';

    @Cron('0 2 * * *', { timeZone: 'UTC' })
    @Swallow
    @CronLocked('invoices', { catchUp: '6h', attempts: 3 })
    async export(): Promise<string | undefined> {
      if (runs.push(currentTask()) === 1) throw new Error('the export broke');
      return this.result;
    }
  }

  async function start(type: Type = Invoices, { cronJobs = true, enabled = true } = {}): Promise<TestingModule> {
    const imports = [RedisLockModule.forRoot({ store: 'memory' }), ScheduleModule.forRoot({ cronJobs })];
    const app = await Test.createTestingModule({ imports, providers: [type] })
      .overrideProvider(LockService)
      .useValue(new RecordingLockService({ store, enabled }))
      .compile();
    app.useLogger(false);
    apps.push(await app.init());
    return app;
  }

  async function stopAcrossTheTick(): Promise<void> {
    await jest.advanceTimersByTimeAsync(10_000);
    await letPass(apps.pop()!.close());
    await jest.advanceTimersByTimeAsync(600_000);
  }

  beforeEach(() => {
    jest.useFakeTimers({ now: TICK - 60_000, doNotFake: ['nextTick'] });
    [store, runs, caught] = [new MemoryLockStore(), [], []];
  });

  afterEach(async () => {
    for (const app of apps.splice(0)) await letPass(app.close());
    await store.close();
    jest.useRealTimers();
  });

  test.each(['on time', 'after a restart'])('%s, the tick is retried through the outer decorators', async (when) => {
    await start();
    if (when !== 'on time') await stopAcrossTheTick();
    const app = await start();
    await jest.advanceTimersByTimeAsync(80_000);
    expect(runs).toEqual([1, 2].map((attempt) => ({ name: 'invoices', tick: TICK, attempt })));
    expect(caught).toHaveLength(1);
    expect(await app.get(LockService).runTask('invoices')).toEqual({ ran: true, value: 'exported' });
  });

  test.each(['stopped', 'deleted', 'never created'])('a job that is %s catches up nothing', async (how) => {
    await start();
    await stopAcrossTheTick();
    const registry = (await start(Invoices, { cronJobs: how !== 'never created' })).get(SchedulerRegistry);
    for (const [name, job] of registry.getCronJobs()) {
      if (how === 'stopped') await job.stop();
      else registry.deleteCronJob(name);
    }
    await jest.advanceTimersByTimeAsync(80_000);
    expect(runs).toEqual([]);
  });

  test('guard finds the job that is registered under its name', async () => {
    for (let round = 0; round < 2; round++) {
      const app = await start(Invoices, { cronJobs: false });
      const onTick = app.get(LockService).guard('own', () => void runs.push(currentTask()), { catchUp: '1h' });
      const job = CronJob.from({ cronTime: '0 2 * * *', timeZone: 'UTC', onTick, start: true });
      app.get(SchedulerRegistry).addCronJob('own', job);
      await stopAcrossTheTick();
    }
    expect(runs).toEqual([{ name: 'own', tick: TICK, attempt: 1 }]);
  });

  test('with locks disabled, the task only runs when it fires', async () => {
    await start(Invoices, { enabled: false });
    await jest.advanceTimersByTimeAsync(80_000);
    expect(runs).toHaveLength(1);
  });

  test('an interval, and a store without records, are refused at startup', async () => {
    @Injectable()
    class Mail {
      @Interval(1_000)
      @CronLocked('poll', { attempts: 2 })
      async poll(): Promise<void> {}
    }
    await expect(start(Mail)).rejects.toThrow(/Mail.poll: .* need a cron schedule/);
    Object.assign(store, { answers: undefined });
    await expect(start()).rejects.toThrow(/Invoices.export: .* need a store/);
  });

  test('a bad value is refused when the class is defined', () => {
    expect(() => {
      class Mail {
        @CronLocked('poll', { attempts: 0 })
        async poll(): Promise<void> {}
      }
      return Mail;
    }).toThrow('option "attempts"');
  });
});
