import { describe, expect, test } from '@jest/globals';
import { Controller, Get, Injectable } from '@nestjs/common';
import { Processor } from '@nestjs/bullmq';
import { ExternalContextCreator } from '@nestjs/core';
import { CommandHandler, EventsHandler, QueryHandler } from '@nestjs/cqrs';
import { OnEvent } from '@nestjs/event-emitter';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { Cron, Interval, Timeout } from '@nestjs/schedule';
import {
  FencedHandler,
  IdempotentHandler,
  Locked,
  LockedHandler,
  LockService,
  type RedisLockModuleOptions,
} from 'nestjs-redis-lock';
import { NestFixture } from '../support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';

@Injectable()
class Jobs {
  @LockedHandler('job')
  @OnEvent('a')
  async listen(): Promise<void> {}

  @Cron('0 0 29 2 1')
  @LockedHandler('job')
  async cron(): Promise<void> {}

  @LockedHandler('job')
  @Interval(1_000)
  async interval(): Promise<void> {}

  @IdempotentHandler('job')
  @Timeout(1_000)
  async timeout(): Promise<void> {}

  @OnEvent('b')
  @Locked('job')
  async locked(): Promise<void> {}
}

@Processor('jobs')
class JobProcessor {
  @LockedHandler('job')
  async process(): Promise<void> {}

  @LockedHandler('job')
  async other(): Promise<void> {}
}

@CommandHandler(Jobs)
class Command {
  @LockedHandler('job')
  async execute(): Promise<void> {}
}

@QueryHandler(Jobs)
class Query {
  @LockedHandler('job')
  async execute(): Promise<void> {}
}

@EventsHandler(Jobs)
class Event {
  @LockedHandler('job')
  async handle(): Promise<void> {}
}

@Controller()
class Called {
  @Get()
  @LockedHandler('job')
  get(): void {}

  @MessagePattern('a')
  @LockedHandler('job')
  message(): void {}

  @EventPattern<string>('b')
  @LockedHandler('job')
  event(): void {}
}

describeWithRedis('@LockedHandler where Nest runs no interceptors', () => {
  const fixture = NestFixture.use();

  test('fails the startup, or logs a warning, that names the method, its caller and the decorator to use', async () => {
    const providers = [Jobs, JobProcessor, Command, Query, Event];
    await expect(fixture.module({ providers: [Command] })).rejects.toThrow('Command.execute does nothing');
    const app = await fixture.module({ providers, lock: { warnings: { HANDLER_NOT_INTERCEPTED: 'warn' } } });
    await app.get(Jobs).listen();
    const does = 'does nothing:';
    const how = 'calls it without interceptors. Use @Locked.';
    expect(fixture.logs.of('warn').filter((line) => line.includes('interceptors'))).toEqual([
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Command.execute ${does} @CommandHandler ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Jobs.listen ${does} @OnEvent ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Jobs.cron ${does} @Cron ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Jobs.interval ${does} @Interval ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @IdempotentHandler on Jobs.timeout ${does} @Timeout calls it without interceptors. Use @Idempotent.`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on JobProcessor.process ${does} @Processor ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Command.execute ${does} @CommandHandler ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Query.execute ${does} @QueryHandler ${how}`,
      `[HANDLER_NOT_INTERCEPTED] @LockedHandler on Event.handle ${does} @EventsHandler ${how}`,
    ]);
  });

  test('causes no warning on handlers that do have interceptors, even if they are called directly', async () => {
    const called = (await fixture.module({ controllers: [Called] })).get(Called);
    called.get();
    called.message();
    expect(fixture.logs.of('warn').filter((line) => line.includes('interceptors'))).toEqual([]);
  });

  test("fails the startup for @FencedHandler on a service's method", async () => {
    class Reports {
      @FencedHandler('report')
      async write(): Promise<void> {}
    }
    await expect(fixture.module({ providers: [Reports] })).rejects.toThrow(/Reports\.write does nothing.*fence\(\)/);
  });

  test('lets a locked route call another route, whose lock it then lacks', async () => {
    @Controller()
    class Routes {
      @Get('outer')
      @LockedHandler('outer')
      async outer(): Promise<string[]> {
        return this.inner();
      }

      @Get('inner')
      @LockedHandler('inner')
      async inner(): Promise<string[]> {
        return fixture.lockedKeys();
      }
    }
    const server = await fixture.server({ controllers: [Routes] });
    expect((await server.get('/outer')).text).toBe('["outer"]');
  });

  test('allows a route that is a listener too only if another lock covers its events', async () => {
    const sync = (lock: MethodDecorator) => {
      @Controller()
      class Sync {
        @Get()
        @OnEvent('changed')
        @LockedHandler('admin')
        @lock
        async sync(): Promise<void> {}
      }
      return { controllers: [Sync] };
    };
    await expect(fixture.module(sync(() => {}))).rejects.toThrow('@OnEvent calls it without interceptors');
    await expect(fixture.module(sync(Locked('sync') as MethodDecorator))).resolves.toBeDefined();
  });

  describe('in a service, or a package that the module does not know', () => {
    async function start(warnings: RedisLockModuleOptions['warnings'] = 'warn') {
      class Base {
        @LockedHandler('job')
        async handle() {
          return fixture.isLocked('job');
        }

        @LockedHandler('job')
        async outer() {
          return this.handle();
        }

        @IdempotentHandler('job')
        pay() {
          return 'paid';
        }
      }
      class Child extends Base {
        @Locked('job')
        override async handle() {
          return super.handle();
        }
      }
      const app = await fixture.module({ providers: [Base, Child], lock: { warnings } });
      const intercepted = async (instance: Base, name: keyof Base) =>
        app
          .get(ExternalContextCreator)
          .create(instance, instance[name], name, undefined, undefined, undefined, undefined, undefined, 'queue')();
      return { base: app.get(Base), child: app.get(Child), intercepted };
    }

    test('is refused before the method runs, also inside another handler', async () => {
      const { base, intercepted } = await start();
      const refusal = /^\[HANDLER_NOT_INTERCEPTED\] @LockedHandler on Base.handle does nothing.* @Locked on.*: 'off'/;
      for (let call = 0; call < 2; call++) await expect(base.handle()).rejects.toThrow(refusal);
      await expect(intercepted(base, 'outer')).rejects.toThrow(refusal);
      expect(() => base.pay()).toThrow(/@IdempotentHandler on Base.pay does nothing.* @Idempotent on/);
    });

    test('runs without its lock if the code is off', async () => {
      const { base } = await start({ HANDLER_NOT_INTERCEPTED: 'off' });
      expect([await base.handle(), base.pay(), fixture.logs.of('warn')]).toEqual([false, 'paid', []]);
    });

    test('is let through once the interceptor has run', async () => {
      const { base, intercepted } = await start();
      expect(await intercepted(base, 'handle')).toBe(true);
      await expect(intercepted(base, 'pay')).rejects.toThrow('it needs HTTP');
      expect([await base.handle(), base.pay()]).toEqual([false, 'paid']);
      expect(fixture.logs.of('warn')).toEqual([]);
    });

    test('is let through for a call through super', async () => {
      const { child } = await start();
      expect([await child.handle(), fixture.logs.of('warn')]).toEqual([true, []]);
    });

    test('leaves a mocked service alone', async () => {
      const app = await fixture.compile({
        providers: [JobProcessor, { provide: LockService, useValue: { warnings: {} } }],
      });
      await expect(app.get(JobProcessor).other()).resolves.toBeUndefined();
    });
  });
});
