import { describe, expect, test } from '@jest/globals';
import { Controller, Get, Injectable } from '@nestjs/common';
import { Processor } from '@nestjs/bullmq';
import { ExternalContextCreator } from '@nestjs/core';
import { CommandHandler, EventsHandler, QueryHandler } from '@nestjs/cqrs';
import { OnEvent } from '@nestjs/event-emitter';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { Cron, Interval, Timeout } from '@nestjs/schedule';
import { IdempotentHandler, Locked, LockedHandler, LockService } from 'nestjs-redis-lock';
import { NestFixture } from '../support/nest-fixture.js';
import { describeWithRedis } from '../../support/redis.js';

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

  describe('in a package that the module does not know', () => {
    async function start() {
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
        async pay() {
          return 'paid';
        }
      }
      class Child extends Base {
        @Locked('job')
        override async handle() {
          return super.handle();
        }
      }
      const app = await fixture.module({ providers: [Base, Child], lock: { warnings: 'throw' } });
      const intercepted = async (instance: Base, name: keyof Base) =>
        app
          .get(ExternalContextCreator)
          .create(instance, instance[name], name, undefined, undefined, undefined, undefined, undefined, 'queue')();
      return { base: app.get(Base), child: app.get(Child), intercepted };
    }

    test('is logged at the first call, which still runs', async () => {
      const { base } = await start();
      for (let call = 0; call < 2; call++) expect([await base.handle(), await base.pay()]).toEqual([false, 'paid']);
      expect(fixture.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[HANDLER_NOT_INTERCEPTED\] @LockedHandler on Base.handle did nothing.* @Locked on/),
        expect.stringMatching(
          /^\[HANDLER_NOT_INTERCEPTED\] @IdempotentHandler on Base.pay did nothing.* @Idempotent on/,
        ),
      ]);
    });

    test('is not logged once the interceptor has run', async () => {
      const { base, intercepted } = await start();
      expect(await intercepted(base, 'handle')).toBe(true);
      await expect(intercepted(base, 'pay')).rejects.toThrow('it needs HTTP');
      await Promise.all([base.handle(), base.pay()]);
      expect(fixture.logs.of('warn')).toEqual([]);
    });

    test('is not logged for a call through super, or from another handler', async () => {
      const { base, child, intercepted } = await start();
      expect([await child.handle(), await intercepted(base, 'outer'), fixture.logs.of('warn')]).toEqual([
        true,
        true,
        [],
      ]);
    });

    test('leaves a mocked service alone', async () => {
      const app = await fixture.compile({
        providers: [JobProcessor, { provide: LockService, useValue: { warnings: {} } }],
      });
      await expect(app.get(JobProcessor).other()).resolves.toBeUndefined();
    });
  });
});
