import { expect, test } from '@jest/globals';
import { Controller, Get, Injectable } from '@nestjs/common';
import { Processor } from '@nestjs/bullmq';
import { CommandHandler, EventsHandler, QueryHandler } from '@nestjs/cqrs';
import { OnEvent } from '@nestjs/event-emitter';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { Cron, Interval, Timeout } from '@nestjs/schedule';
import { IdempotentHandler, Locked, LockedHandler } from 'nestjs-redis-lock';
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

  test('causes a startup warning that names the method, its caller and the decorator to use', async () => {
    await fixture.module({ providers: [Jobs, JobProcessor, Command, Query, Event] });
    const does = 'does nothing:';
    const how = 'calls it without interceptors. Use @Locked.';
    expect(fixture.logs.of('warn').filter((line) => line.includes('interceptors'))).toEqual([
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

  test('causes no warning on handlers that do have interceptors', async () => {
    await fixture.module({ controllers: [Called] });
    expect(fixture.logs.of('warn').filter((line) => line.includes('interceptors'))).toEqual([]);
  });
});
