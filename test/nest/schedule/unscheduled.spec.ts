import { expect, test } from '@jest/globals';
import { Injectable, Scope, type Provider } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { Cron, Interval, ScheduleModule, Timeout, type CronOptions } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { CronLocked, LockService, MemoryLockStore, type CronLockedOptions } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { describeWithRedis } from '../../support/redis.js';
import { locksOf, NestFixture, type ModuleSetup } from '../support/nest-fixture.js';

@Injectable()
class Jobs {
  @Cron('0 2 * * *')
  async nightly(): Promise<void> {
    await this.helper();
  }

  @CronLocked('helper')
  async helper(): Promise<void> {}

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
    'warns at startup about a method without a schedule, and about a @Timeout, unless they have minHold (%j)',
    async (options) => {
      await fixture.module({ imports: [ScheduleModule.forRoot(options)], providers: [Jobs] });
      expect(fixture.logs.of('warn')).toEqual([
        expect.stringMatching(
          /^\[TASK_NOT_SCHEDULED\] @CronLocked on Jobs\.helper: .* Move @CronLocked to the scheduled method.*whatever their arguments/,
        ),
        expect.stringMatching(/^\[TASK_NOT_SCHEDULED\] @CronLocked on Jobs\.timeout: @Timeout .* Set "minHold"/),
      ]);
    },
  );

  test('warns at startup that no task will run without ScheduleModule', async () => {
    await fixture.module({ providers: [Jobs] });
    expect(fixture.logs.of('warn').at(-1)).toMatch(
      /Jobs.cron, Jobs.interval, Jobs.timeout, Jobs.once, Jobs.inTurn will never run here.*ScheduleModule.forRoot/,
    );
  });
});

describeWithRedis('A task that can never run', () => {
  const fixture = NestFixture.use();
  const neverRuns = (reason: string) => [
    expect.stringMatching(`^\\[TASK_NOT_SCHEDULED] \\S+ can never run, .*${reason}`),
  ];
  const start = async (providers: Provider[], lock: ModuleSetup['lock'] = {}, cronJobs = true) =>
    fixture.module({
      imports: [ScheduleModule.forRoot({ cronJobs })],
      providers,
      lock: { ...lock, warnings: 'throw' },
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
  ])('is logged at startup, or by guard, if %j conflicts with the module', async (options, option, lock) => {
    const locks = locksOf(await start([reports(options)], lock));
    locks.guard('guarded', () => {}, options);
    expect(fixture.logs.of('warn')).toEqual([...neverRuns(`"${option}"`), ...neverRuns(`"${option}"`)]);
    await expect(locks.runTask('report')).rejects.toThrow(`"${option}"`);
  });

  test('is not logged if it is disabled', async () => {
    await start([reports({ minHold: '10m' }, { disabled: true })], { maxHold: '5m' });
    await start([reports({ minHold: '10m' })], { maxHold: '5m' }, false);
    expect(fixture.logs.of('warn')).toEqual([]);
  });

  test.each([
    ['intervals', Interval],
    ['timeouts', Timeout],
  ])('is logged only if ScheduleModule has %s enabled', async (kind, Timer) => {
    class Timed {
      @Timer(3_600_000)
      @CronLocked('report', { minHold: '10m' })
      async write(): Promise<void> {}
    }
    for (const isOn of [false, true]) {
      await fixture.module({
        imports: [ScheduleModule.forRoot({ [kind]: isOn })],
        providers: [Timed],
        lock: { maxHold: '5m' },
      });
      expect(fixture.logs.of('warn')).toEqual(isOn ? neverRuns('"minHold"') : []);
    }
  });

  test('is logged if Nest did not build its provider, unless the provider uses attachLocks or is a stub', async () => {
    const Reports = reports();
    await start([{ provide: Reports, useValue: Object.assign(new Reports(), { write: async () => {} }) }]);
    await start([
      { provide: Reports, inject: [LockService], useFactory: (locks) => attachLocks(new Reports(), locks) },
    ]);
    expect(fixture.logs.of('warn')).toEqual([]);
    await start([{ provide: Reports, useFactory: () => new Reports() }]);
    expect(fixture.logs.of('warn')).toEqual(neverRuns('Nest did not build'));
  });

  test('is logged if another job has taken its name', async () => {
    class Other {
      @Cron('0 3 * * *', { name: 'nightly' })
      run(): void {}
    }
    const imports = [fixture.lockModule(), ScheduleModule.forRoot()];
    const providers = [reports({}, { name: 'nightly' }), Other];
    const app = await Test.createTestingModule({ imports, providers }).setLogger(fixture.logs).compile();
    fixture.closeLater(() => app.close());
    // As @nestjs/schedule 4 does it. The newest refuses the second name.
    const all = new DiscoveryService(app.get(ModulesContainer)).getProviders();
    const orchestrator = all.find(({ name }) => name === 'SchedulerOrchestrator')?.instance as {
      addCron: unknown;
      cronJobs: Record<string, object>;
    };
    orchestrator.addCron = (target: unknown, options: { name: string }) =>
      (orchestrator.cronJobs[options.name] = { target, options });
    await app.init();
    expect(fixture.logs.of('warn')).toEqual(neverRuns('another @Cron is named "nightly"'));
  });

  test('is logged by the scheduler if its provider is request-scoped', async () => {
    await start([reports({}, {}, Scope.REQUEST)]);
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining('Cannot register cron job "Reports@write"')]);
  });
});
