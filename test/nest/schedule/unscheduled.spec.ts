import { expect, test } from '@jest/globals';
import { Inject, Injectable, Scope, type Provider } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { Cron, Interval, ScheduleModule, SchedulerRegistry, Timeout, type CronOptions } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { CronLocked, MemoryLockStore, type CronLockedOptions } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { locksOf, NestFixture, type ModuleSetup } from '../support/nest-fixture.js';

@Injectable()
class Jobs {
  @CronLocked('held', { minHold: '1m' })
  async held(): Promise<void> {}

  @Cron('0 2 * * *')
  @CronLocked('cron')
  async cron(): Promise<void> {}

  @CronLocked('interval')
  @Interval(60_000)
  async interval(): Promise<void> {}

  @Timeout(60_000)
  @CronLocked('timeout')
  async timeout(): Promise<void> {}

  @Timeout(60_000)
  @CronLocked('once', { minHold: '5m' })
  async once(): Promise<void> {}

  @Timeout(60_000)
  @CronLocked('in-turn', { wait: '1m' })
  async inTurn(): Promise<void> {}
}

describeWithRedis('@CronLocked', () => {
  const fixture = NestFixture.use();

  test.each([{}, { cronJobs: false, intervals: false, timeouts: false }])(
    'warns at startup about a @Timeout without minHold or wait (%j)',
    async (options) => {
      await fixture.module({ imports: [ScheduleModule.forRoot(options)], providers: [Jobs] });
      expect(fixture.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[TASK_NOT_SCHEDULED\] @CronLocked on Jobs\.timeout: @Timeout .* Set "minHold"/),
      ]);
    },
  );

  test('refuses a method that has neither a schedule nor minHold', async () => {
    class Billing {
      @CronLocked('bill')
      async helper(): Promise<void> {}
    }
    await expect(fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Billing] })).rejects.toThrow(
      /Billing\.helper: .* Move @CronLocked to the scheduled method.*scheduler outside the app.*@Idempotent.*"minHold: 0"/,
    );
  });

  test.each([{}, { attempts: 2 }])('lets a script leave out the job of a task with %j', async (options) => {
    class Billing {
      @CronLocked('bill', options)
      async bill(): Promise<void> {}
    }
    await fixture.module({ imports: [ScheduleModule.forRoot({ cronJobs: false })], providers: [Billing] });
    expect(fixture.logs.of('warn')).toEqual([]);
    await fixture.module({ providers: [Billing] });
    expect(fixture.logs.of('warn')).toEqual([expect.stringMatching(/TASK_NOT_SCHEDULED.*has no @Cron/)]);
  });

  test.each(['a stub on the prototype', 'an override'])('only warns if %s hides the schedule', async (way) => {
    class Reports {
      @Cron('0 2 * * *')
      @CronLocked('report')
      async send(): Promise<void> {}
    }
    class Fake extends Reports {
      override async send(): Promise<void> {}
    }
    if (way !== 'an override') Reports.prototype.send = async () => {};
    const providers = [{ provide: Reports, useClass: way === 'an override' ? Fake : Reports }];
    await fixture.module({ imports: [ScheduleModule.forRoot()], providers });
    expect(fixture.logs.of('warn')).toEqual([expect.stringMatching(/TASK_NOT_SCHEDULED.*never run.*repeat @Cron/)]);
  });

  test('refuses two tasks with one name, but only warns if guard may be replacing a deleted job', async () => {
    class Other {
      @Cron('0 3 * * *')
      @CronLocked('cron')
      async run(): Promise<void> {}
    }
    await expect(fixture.module({ providers: [Jobs, Other] })).rejects.toThrow('Jobs.cron and Other.run');
    const locks = locksOf(await fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Other] }));
    locks.guard('cron', () => {});
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining('[DUPLICATE_TASK]')]);
  });

  test("refuses a job whose schedule it can't read", async () => {
    class Old {
      constructor(@Inject(SchedulerRegistry) registry: SchedulerRegistry) {
        registry.addCronJob('old', { cronTime: { source: '0 2 * * *' }, stop() {} } as never);
      }

      @CronLocked('old')
      async run(): Promise<void> {}
    }
    const starting = fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Old] });
    await expect(starting).rejects.toThrow('cron 2.3 or later');
  });

  test('rejects a skipped direct call on a node whose scheduler is off', async () => {
    const app = await fixture.module({ imports: [ScheduleModule.forRoot({ cronJobs: false })], providers: [Jobs] });
    await fixture.lockElsewhere('scheduler:cron');
    await expect(app.get(Jobs).cron()).rejects.toMatchObject({ code: 'LOCK_BUSY' });
  });

  test('warns at startup that no task will run without ScheduleModule', async () => {
    await fixture.module({ providers: [Jobs] });
    expect(fixture.logs.of('warn').at(-1)).toMatch(
      /Jobs.cron, Jobs.interval, Jobs.timeout, Jobs.once, Jobs.inTurn will never run here.*ScheduleModule.forRoot/,
    );
  });
});

describeWithRedis('A task that can never run', () => {
  const fixture = NestFixture.use();
  const neverRuns = (reason: string) => new RegExp(`^\\S+ can never run, .*${reason}`);
  const start = async (providers: Provider[], lock: ModuleSetup['lock'] = {}, cronJobs = true) =>
    fixture.module({
      imports: [ScheduleModule.forRoot({ cronJobs })],
      providers,
      lock,
    });

  function reports(options: CronLockedOptions = {}, cron: CronOptions = {}, scope = Scope.DEFAULT) {
    @Injectable({ scope })
    class Reports {
      @Cron('0 2 * * *', cron)
      @CronLocked('report', options)
      async write(): Promise<void> {}
    }
    return Reports;
  }

  const store = Object.assign(new MemoryLockStore(), { unsupported: ['fair' as const] });
  test.each<[CronLockedOptions, string, ModuleSetup['lock']]>([
    [{ minHold: '10m' }, 'minHold', { maxHold: '5m' }],
    [{ maxHold: '5m' }, 'minHold', { minHold: '10m' }],
    [{ renew: '10s' }, 'renew', { ttl: '10s' }],
    [{ ttl: '10s' }, 'renew', { renew: '10s' }],
    [{ fair: true }, 'fair', { connection: undefined, store }],
  ])('is refused at startup, or by guard, if %j conflicts with the module', async (options, option, lock) => {
    await expect(start([reports(options)], lock)).rejects.toThrow(neverRuns(`"${option}"`));
    const locks = locksOf(await start([], lock));
    expect(() => locks.guard('guarded', () => {}, options)).toThrow(neverRuns(`"${option}"`));
    await expect(locks.runTask('guarded')).rejects.toThrow('no such task');
  });

  test('is accepted if it is disabled', async () => {
    await start([reports({ minHold: '10m' }, { disabled: true })], { maxHold: '5m' });
    await start([reports({ minHold: '10m' })], { maxHold: '5m' }, false);
    expect(fixture.logs.of('warn')).toEqual([]);
  });

  test.each([
    ['intervals', Interval],
    ['timeouts', Timeout],
  ])('is refused only if ScheduleModule has %s enabled', async (kind, Timer) => {
    class Timed {
      @Timer(3_600_000)
      @CronLocked('report', { minHold: '10m' })
      async write(): Promise<void> {}
    }
    const startWith = async (isOn: boolean) =>
      fixture.module({
        imports: [ScheduleModule.forRoot({ [kind]: isOn })],
        providers: [Timed],
        lock: { maxHold: '5m' },
      });
    await startWith(false);
    await expect(startWith(true)).rejects.toThrow(neverRuns('"minHold"'));
  });

  test('is refused if another job has taken its name', async () => {
    class Other {
      @Cron('0 3 * * *', { name: 'nightly' })
      run(): void {}
    }
    const imports = [fixture.lockModule(), ScheduleModule.forRoot()];
    const providers = [reports({}, { name: 'nightly' }), Other];
    const app = await Test.createTestingModule({ imports, providers }).setLogger(fixture.logs).compile();
    fixture.closeLater(() => app.get(SchedulerRegistry).deleteCronJob('nightly'));
    // As @nestjs/schedule 5 does it. The newest refuses the second name.
    const all = new DiscoveryService(app.get(ModulesContainer)).getProviders();
    const orchestrator = all.find(({ name }) => name === 'SchedulerOrchestrator')?.instance as {
      addCron: unknown;
      cronJobs: Record<string, object>;
    };
    orchestrator.addCron = (target: unknown, options: { name: string }) =>
      (orchestrator.cronJobs[options.name] = { target, options });
    await expect(app.init()).rejects.toThrow(neverRuns('another @Cron is named "nightly"'));
  });

  test("is refused if its @Interval is beyond Node's timers", async () => {
    class Reports {
      @Interval(2 ** 31)
      @CronLocked('archive')
      async write(): Promise<void> {}
    }
    await expect(start([Reports])).rejects.toThrow('above 24.8 days every millisecond. Use @Cron.');
  });

  test('is refused if its provider is request-scoped, unless it is disabled', async () => {
    await expect(start([reports({}, {}, Scope.REQUEST)])).rejects.toThrow(neverRuns('request-scoped'));
    await expect(start([reports({}, { disabled: true }, Scope.REQUEST)])).resolves.toBeDefined();
  });
});
