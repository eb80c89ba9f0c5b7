import { describe, expect, test } from '@jest/globals';
import { Inject, Injectable, Module, type DynamicModule } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test, type TestingModuleBuilder } from '@nestjs/testing';
import { CronJob } from 'cron';
import { CronLocked, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { locksOf, NestFixture, shuttingDown } from '../support/nest-fixture.js';

@Module({})
class Feature {}

describeWithRedis('The order of hooks', () => {
  const fixture = NestFixture.use();
  const locksModule = (extras = {}) => RedisLockModule.forRoot({ store: 'memory', warnings: 'throw', ...extras });

  describe.each([
    { place: 'before', global: false, isGlobal: true },
    { place: 'after', global: false, isGlobal: true },
    { place: 'before', global: true, isGlobal: true },
    { place: 'after', global: true, isGlobal: true },
    { place: 'before', global: true, isGlobal: false },
    { place: 'after', global: false, isGlobal: false },
  ])('with a module (global: $global) imported $place ours (global: $isGlobal)', ({ place, global, isGlobal }) => {
    test('locked work ends before its pool closes, its worker still gets a lock, and nothing is logged', async () => {
      const steps: string[] = [];
      const useValue = {
        onModuleDestroy: () => steps.push('pool closed'),
        onApplicationShutdown: async () => steps.push(await locks.run('job', () => 'last job').catch(String)),
      };
      const feature: DynamicModule = { module: Feature, global, providers: [{ provide: 'hooks', useValue }] };
      const ours = locksModule({ isGlobal });
      const app = await Test.createTestingModule({ imports: place === 'before' ? [feature, ours] : [ours, feature] })
        .setLogger(fixture.logs)
        .compile();
      const locks: LockService = locksOf(await app.init());
      const goOn = deferred();
      const work = locks.run('order', async () => goOn.promise.then(() => steps.push('work')));
      const closing = app.close();
      await shuttingDown(locks);
      goOn.resolve();
      await Promise.all([work, closing]);
      expect(steps).toEqual(['work', 'pool closed', 'last job']);
      expect(fixture.logs.of('warn')).toEqual([]);
    });
  });

  test.each([{ catchUp: '1h' }, { attempts: 3 }] as const)(
    'a task with %j finds a job that is added in onApplicationBootstrap',
    async (options) => {
      @Injectable()
      class Reports {
        constructor(@Inject(SchedulerRegistry) private readonly registry: SchedulerRegistry) {}

        onApplicationBootstrap() {
          this.registry.addCronJob('report', new CronJob('0 3 * * *', async () => this.send(), null, true));
        }

        @CronLocked('report', options)
        async send() {}
      }
      await fixture.compile({ imports: [locksModule(), ScheduleModule.forRoot()], providers: [Reports] });
      expect(fixture.logs.of('warn')).toEqual([]);
    },
  );

  describe.each(['RedisLockFirstModule', 'RedisLockLastModule'])('if Nest ignores the place of %s', (name) => {
    async function startMisplaced(builder: TestingModuleBuilder) {
      const app = await builder.setLogger(fixture.logs).compile();
      const module = [...app.get(ModulesContainer).values()].find((each) => each.name === name)!;
      const { distance } = module;
      const opposite = { get: () => -distance, set: () => {} };
      Object.defineProperties(module, { distance: opposite, hooksPriority: opposite });
      fixture.closeLater(async () => app.close());
      await app.init();
    }

    test("the start logs DEPENDENCY_CHANGED once, and succeeds even with warnings: 'throw'", async () => {
      await startMisplaced(Test.createTestingModule({ imports: [locksModule(), locksModule({ name: 'other' })] }));
      expect(fixture.logs.of('warn')).toEqual([expect.stringMatching(/^\[DEPENDENCY_CHANGED] This version of Nest/)]);
    });

    test('the start succeeds if every service is a mock', async () => {
      const mocked = Test.createTestingModule({ imports: [locksModule()] }).overrideProvider(LockService);
      await startMisplaced(mocked.useValue({}));
      expect(fixture.logs.of('warn')).toEqual([]);
    });
  });
});
