import { expect, jest, test } from '@jest/globals';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Server, type NestMicroservice } from '@nestjs/microservices';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { CronJob } from 'cron';
import { CronLocked, Leader, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { LockDashboardModule } from 'nestjs-redis-lock/dashboard';
import { Network } from '../../../testkit/network/network.ts';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { Logs } from '../support/nest-fixture.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

const STARTUP = ['onModuleInit', 'onApplicationBootstrap'];
const SHUTDOWN = ['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'];

@Injectable()
@Leader('boss')
class Boss {
  onElected(): void {}

  @CronLocked('report', { minHold: '5s' })
  async report(): Promise<void> {}
}

@Injectable()
class Jobs {
  constructor(registry: SchedulerRegistry) {
    registry.addCronJob('import', new CronJob('0 0 29 2 *', async () => this.import()));
  }

  @CronLocked('import', { attempts: 2 })
  async import(): Promise<void> {}

  @Cron('0 0 29 2 *', { name: 'export', unrefTimeout: true })
  @CronLocked('export', { attempts: 2 })
  async export(): Promise<void> {}
}

@Module({})
class OtherModule {}

@Module({})
class AppModule {}

describeWithRedisServer('An application with a leader, tasks and the dashboard', () => {
  const fixture = LockFixture.use();

  /** `onHook` stands for the hooks of another module. Those of a global one run before ours at startup. */
  async function create(onHook: (name: string) => unknown, global: boolean) {
    const proxy = await Network.to(fixture.server.port);
    fixture.closeLater(() => proxy.close());
    const hooks = Object.fromEntries([...STARTUP, ...SHUTDOWN].map((name) => [name, () => onHook(name)]));
    const imports = [
      { module: OtherModule, global, providers: [{ provide: 'hooks', useValue: hooks }] },
      RedisLockModule.forRoot({ connection: proxy.url, prefix: fixture.prefix, commandTimeout: '10s' }),
      LockDashboardModule.forRoot({ path: 'locks', guards: [{ canActivate: () => false }] }),
      ScheduleModule.forRoot(),
    ];
    const logger = new Logs();
    const app = await NestFactory.create(
      { module: AppModule, imports, providers: [Boss, Jobs] },
      { logger, abortOnError: false },
    );
    fixture.closeLater(async () => app.close());
    return { app, proxy, problems: () => [...logger.of('warn'), ...logger.of('error')] };
  }

  const stages = [
    ...STARTUP.flatMap((stopsAt) =>
      [...SHUTDOWN, 'the end'].flatMap((resumesAt) => [true, false].map((global) => ({ stopsAt, resumesAt, global }))),
    ),
    { stopsAt: 'the start', resumesAt: 'no time', global: true },
    { stopsAt: 'the start', resumesAt: 'the end', global: true },
    { stopsAt: 'the end', resumesAt: 'no time', global: true },
  ];

  test.each(stages)(
    'closes cleanly at $stopsAt of its startup, which goes on at $resumesAt of the shutdown (global: $global)',
    async ({ stopsAt, resumesAt, global }) => {
      const [stopped, resumed, finished] = [deferred(), deferred(), [] as string[]];
      let starting: Promise<unknown> | undefined;
      const resume = async (): Promise<unknown> => (resumed.resolve(), (starting ??= app.init()));
      const { app, proxy, problems } = await create(async (hook) => {
        if (hook === stopsAt) await (stopped.resolve(), resumed.promise);
        if (hook === resumesAt) await resume();
        finished.push(hook);
      }, global);

      if (stopsAt !== 'the start') await Promise.race([(starting = app.init()), stopped.promise]);
      await app.close();
      if (resumesAt === 'the end') await resume();

      expect(finished.filter((hook) => SHUTDOWN.includes(hook))).toEqual(SHUTDOWN);
      // A connection that the startup has opened reaches the proxy before this one does.
      const later = fixture.client({ connection: proxy.url });
      expect(await later.isLocked('boss')).toBe(false);
      await later.close();
      await waitFor(() => proxy.count() === 0);
      expect(problems()).toEqual([]);
    },
  );

  async function microservice() {
    const imports = [
      RedisLockModule.forRoot({ connection: fixture.server.url, prefix: fixture.prefix, commandTimeout: '10s' }),
    ];
    const strategy: object = Object.assign(Reflect.construct(Server, []), {
      listen: (done: () => void) => done(),
      close() {},
    });
    const logger = new Logs();
    const app = await NestFactory.createMicroservice(
      { module: AppModule, imports, providers: [Boss] },
      { strategy, logger, abortOnError: false },
    );
    fixture.closeLater(async () => app.close());
    return { app, logger };
  }

  test('starts nothing twice when a microservice repeats the startup hooks, as init() does on older Nests', async () => {
    const { app, logger } = await microservice();
    const locks = app.get(LockService);
    const [hook, elect] = [jest.spyOn(locks, 'onApplicationBootstrap'), jest.spyOn(coreOf(locks), 'elect')];
    await app.listen();
    await (app as NestMicroservice).registerModules();
    expect([hook.mock.calls.length, elect.mock.calls.length, logger.of('warn')]).toEqual([2, 1, []]);
  });

  test('fails if its closed module is started again', async () => {
    const imports = [RedisLockModule.forRoot({ store: 'memory' })];
    const module = await Test.createTestingModule({ imports, providers: [Boss] }).compile();
    await (await module.createNestApplication().init()).close();
    await expect(module.createNestApplication().init()).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
  });
});
