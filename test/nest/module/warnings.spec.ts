import { expect, test } from '@jest/globals';
import {
  Controller,
  Get,
  Inject,
  Injectable,
  Module,
  type ModuleMetadata,
  type OnModuleInit,
  type Type,
} from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Cron, Interval, ScheduleModule, Timeout } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import {
  CronLocked,
  Idempotent,
  Leader,
  LockDefaults,
  Locked,
  LockedHandler,
  LockService,
  type Duration,
} from 'nestjs-redis-lock';
import { BehaviorSubject, firstValueFrom, lastValueFrom, Observable, take } from 'rxjs';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

@Injectable()
class NotIntercepted {
  @OnEvent('paid')
  @LockedHandler('order')
  async paid(): Promise<void> {}
}

@Injectable()
class SameResult {
  @Idempotent('payment')
  async charge(): Promise<void> {}

  @Idempotent('payment')
  async refund(): Promise<void> {}
}

@Injectable()
class Unscheduled {
  @Timeout(60_000)
  @CronLocked('report')
  async report(): Promise<void> {}
}

@Injectable()
class ShortTask {
  @Interval(60_000)
  @CronLocked('report', { ttl: 30 })
  async report(): Promise<void> {}
}

@Injectable()
@Leader('scheduler', { ttl: 300 })
class ShortLeader {
  onElected(): void {}
}

@Injectable()
class LongInterval {
  @Interval(60_000)
  @CronLocked('report', { minHold: '2m' })
  async report(): Promise<void> {}
}

@Injectable()
class LongCron {
  @Cron('* * * * *', { disabled: true })
  @CronLocked('report', { minHold: '2m' })
  async report(): Promise<void> {}
}

@Injectable()
class Accounts {
  @Locked('account')
  async deposit(work: () => Promise<unknown>): Promise<void> {
    await work();
  }

  @OnEvent('deposit')
  @Locked('account')
  async listener(): Promise<void> {}

  @Locked('account', { reentrant: true })
  watch(depth: number): Observable<number> {
    return depth === 0 ? new BehaviorSubject(1) : this.watch(depth - 1).pipe(take(1));
  }
}

@Controller()
class Orders {
  @Get()
  @LockedHandler('secret-key', { ttl: 30 })
  buy(): string {
    return 'bought';
  }
}

function inOrder<T>(order: string, one: T, other: T): T[] {
  return order === 'before' ? [one, other] : [other, one];
}

describeWithRedis('Warnings in a Nest application', () => {
  const fixture = NestFixture.use();
  const lock = { warnings: 'throw' } as const;

  /** This application is never closed, so a connection or timer that stayed open would fail the spec. */
  async function failedStartup(metadata: ModuleMetadata): Promise<unknown> {
    const builder = Test.createTestingModule(metadata).setLogger(fixture.logs);
    return rejection(builder.compile().then(async (module) => module.init()));
  }

  test.each<[string, Type]>([
    ['TASK_NOT_SCHEDULED', Unscheduled],
    ['DURATION_TOO_SHORT', ShortTask],
    ['DURATION_TOO_SHORT', ShortLeader],
    ['MIN_HOLD_TOO_LONG', LongInterval],
  ])('%s is logged at startup, or fails the startup if set to throw: %p', async (warning, provider) => {
    const scheduler = ScheduleModule.forRoot({ cronJobs: false, intervals: false, timeouts: false });
    await fixture.module({ imports: [scheduler], providers: [provider] });
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining(`[${warning}] `)]);
    const imports = [scheduler, fixture.lockModule(lock), fixture.lockModule({ name: 'other' } as never)];
    expect(await failedStartup({ imports, providers: [provider] })).toMatchObject({ warning });
  });

  test.each<[string, Type]>([
    ['HANDLER_NOT_INTERCEPTED', NotIntercepted],
    ['DUPLICATE_IDEMPOTENT_KEY', SameResult],
  ])('%s fails the startup, unless it is turned off as the error says', async (warning, provider) => {
    const providers = [provider];
    const error = await failedStartup({ imports: [fixture.lockModule({ warnings: 'warn' })], providers });
    expect(error).toMatchObject({ warning, message: expect.stringContaining(`warnings: { ${warning}: 'off' }`) });
    await expect(fixture.module({ providers, lock: { warnings: { [warning]: 'off' } } })).resolves.toBeDefined();
  });

  test.each(['before', 'after'])('MIN_HOLD_TOO_LONG fails the startup with ScheduleModule %s ours', async (order) => {
    const imports = inOrder(order, ScheduleModule.forRoot(), fixture.lockModule(lock));
    expect(await failedStartup({ imports, providers: [LongCron] })).toMatchObject({ warning: 'MIN_HOLD_TOO_LONG' });
  });

  test('DUPLICATE_MODULE fails the startup', async () => {
    @Module({ imports: [fixture.lockModule(lock)] })
    class Feature {}
    const imports = [fixture.lockModule(lock), Feature];
    expect(await failedStartup({ imports })).toMatchObject({
      warning: 'DUPLICATE_MODULE',
      message: expect.stringContaining('a "name" helps only if that import also uses another Redis'),
    });
  });

  test.each(['before', 'after'])('an instance that fails to start closes one imported %s it', async (order) => {
    const imports = inOrder(
      order,
      fixture.lockModule({ name: 'other' } as never),
      fixture.lockModule({ ...lock, ttl: 30 }),
    );
    expect(await failedStartup({ imports })).toMatchObject({ warning: 'DURATION_TOO_SHORT' });
  });

  test("a provider that listens in its constructor or onModuleInit receives the startup's warnings", async () => {
    const [early, late]: [string[], string[]] = [[], []];
    @Injectable()
    class Listener implements OnModuleInit {
      constructor(@Inject(LockService) private readonly locks: LockService) {
        locks.events.on('warning', ({ code }) => early.push(code));
      }

      onModuleInit(): void {
        this.locks.events.on('warning', ({ code }) => late.push(code));
      }
    }
    await fixture.module({
      imports: [ScheduleModule.forRoot()],
      lock: { ttl: 900 },
      providers: [Listener, Unscheduled],
    });
    expect(early.toSorted()).toEqual(['DURATION_TOO_SHORT', 'TASK_NOT_SCHEDULED']);
    expect(late).toEqual(early);
  });

  test('a listener that its emitter awaits causes no warning', async () => {
    const app = await fixture.module({ lock, imports: [EventEmitterModule.forRoot()], providers: [Accounts] });
    await app.get(Accounts).deposit(async () => app.get(EventEmitter2).emitAsync('deposit'));
    expect([...fixture.logs.of('warn'), ...fixture.logs.of('error')]).toEqual([]);
    await fixture.expectNothingLocked();
  });

  test('nested Observables that end together cause no warning', async () => {
    const accounts = (await fixture.module({ lock, providers: [Accounts] })).get(Accounts);
    expect([await lastValueFrom(accounts.watch(2)), await firstValueFrom(accounts.watch(2))]).toEqual([1, 1]);
    await fixture.expectNothingLocked();
    expect(fixture.logs.of('warn')).toEqual([]);
  });

  test.each(PLATFORMS)('over HTTP, the error is a 500 without the key: %s', async (platform) => {
    const server = await fixture.server({ lock, platform, controllers: [Orders] });
    const { status, text } = await server.get('/');
    expect([status, JSON.parse(text)]).toEqual([500, { statusCode: 500, message: 'Internal server error' }]);
    expect(fixture.logs.of('error')).toEqual([expect.stringMatching(/^\[DURATION_TOO_SHORT\] .*secret-key/)]);
  });
});

test.each<[string, (minHold: Duration) => unknown]>([
  ['@Locked', (minHold) => Locked('a', { minHold })],
  ['@LockedHandler', (minHold) => LockedHandler('a', { minHold })],
  ['@Idempotent', (minHold) => Idempotent('a', { minHold })],
  ['@CronLocked', (minHold) => CronLocked('a', { minHold })],
  ['@LockDefaults', (minHold) => () => LockDefaults({ minHold })(class Jobs {})],
  ['@Leader', (minHold) => () => Leader('a', { minHold })(class extends ShortLeader {})],
])('%s refuses a minHold that looks like seconds', (name, decorator) => {
  const define = (minHold: Duration) => (): void => {
    const target = { run: async (): Promise<void> => {} };
    (decorator(minHold) as MethodDecorator)(target, 'run', { value: target.run });
  };
  for (const seconds of [5, 60, 3_600]) {
    expect(define(seconds)).toThrow(new RegExp(`^${name} on .*minHold: ${seconds} needs its unit`));
  }
  for (const fine of [0, 500, 60_000, '60ms', Temporal.Duration.from('PT60S')] as const)
    expect(define(fine)).not.toThrow();
});
