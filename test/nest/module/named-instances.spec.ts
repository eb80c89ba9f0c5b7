import { expect, test } from '@jest/globals';
import { Controller, Get, Headers, Inject, Injectable, Module, Param } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import {
  createLockClient,
  CronLocked,
  FencedHandler,
  getLockServiceToken,
  Idempotent,
  IdempotentHandler,
  InjectLockService,
  LockArgumentError,
  Locked,
  LockedHandler,
  LockService,
  RedisLockModule,
} from 'nestjs-redis-lock';
import { attachLocks, RecordingLockService } from 'nestjs-redis-lock/testing';
import { rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

const INSTANCE = { instance: 'payments' };

@Injectable()
class Orders {
  constructor(@InjectLockService('payments') readonly payments: LockService) {}

  @Inject(LockService)
  readonly locks!: LockService;

  @Locked('order:<id>', { wait: 0 })
  async buy(id: number): Promise<number> {
    return id;
  }

  @Locked('order:<id>', { ...INSTANCE, wait: 0 })
  async pay(id: number): Promise<number> {
    return id;
  }

  @Locked('order:<0>', { wait: 0 })
  @Locked('order:<0>', { ...INSTANCE, wait: 0 })
  async both(id: number): Promise<number> {
    return id;
  }

  @CronLocked('settle', { ...INSTANCE, minHold: 0 })
  async settle(): Promise<string | undefined> {
    return 'settled';
  }

  @Idempotent('receipt:<id>', { ...INSTANCE, wait: 0 })
  async receipt(id: number): Promise<number> {
    return id;
  }
}

@Controller()
class OrdersController {
  @Get('handler/:id')
  @LockedHandler('order:<params.id>', { ...INSTANCE, wait: 0 })
  handler(@Param('id') id: string): string {
    return id;
  }

  @Get('fenced/:id')
  @FencedHandler('order:<params.id>', INSTANCE)
  fenced(@Headers('x-fencing-token') token: string): string {
    return token;
  }

  @Get('idempotent/:id')
  @IdempotentHandler('orders', INSTANCE)
  idempotent(@Param('id') id: string): string {
    return id;
  }
}

describeWithRedis('Named instances', () => {
  const fixture = NestFixture.use();
  /** A named instance with its own prefix. */
  const payments = (): ReturnType<typeof RedisLockModule.forRoot> =>
    RedisLockModule.forRoot({
      name: 'payments',
      connection: sharedRedisUrl(),
      prefix: `${fixture.prefix}-payments`,
      shutdown: { drain: 0 },
    });
  const app = async (): Promise<Orders> =>
    (await fixture.module({ imports: [payments()], providers: [Orders] })).get(Orders);
  const holdsPayment = async (key: string): Promise<unknown> =>
    fixture.lockElsewhere(key, { prefix: `${fixture.prefix}-payments` });

  test('have their own locks, and are injected by name', async () => {
    const orders = await app();
    expect(orders.payments).toBeInstanceOf(LockService);
    expect(orders.payments).not.toBe(orders.locks);
    await orders.payments.run('order:7', async () => {
      expect(await orders.locks.isLocked('order:7')).toBe(false);
      expect(await orders.buy(7)).toBe(7);
    });
  });

  test('are used by the decorators that name them', async () => {
    const orders = await app();
    await holdsPayment('order:7');
    expect(await orders.buy(7)).toBe(7);
    expect(await rejection(orders.pay(7))).toMatchObject({ code: 'LOCK_BUSY', key: 'order:7' });
    expect(await rejection(orders.both(7))).toMatchObject({ code: 'LOCK_BUSY' });
    await holdsPayment('scheduler:settle');
    expect(await orders.settle()).toBeUndefined();
    await holdsPayment('receipt:7');
    expect(await rejection(orders.receipt(7))).toMatchObject({ code: 'LOCK_BUSY' });
  });

  test('work in handlers, and share the error responses of the unnamed instance', async () => {
    const server = await fixture.server({
      imports: [payments()],
      controllers: [OrdersController],
      lock: { http: { LOCK_BUSY: { status: 423 } } },
    });
    await holdsPayment('order:7');
    expect((await server.get('/handler/8')).text).toBe('8');
    expect((await server.get('/handler/7')).status).toBe(423);
    const token = (value: number): RequestInit => ({ headers: { 'x-fencing-token': String(value) } });
    expect((await server.get('/fenced/7', token(2))).text).toBe('2');
    expect((await server.get('/fenced/7', token(1))).status).toBe(409);
    expect(await fixture.redis.exists(`${fixture.prefix}-payments:{order:7}:highest`)).toBe(1);
    const key = { headers: { 'idempotency-key': 'a' } };
    expect((await server.get('/idempotent/7', key)).text).toBe('7');
    expect(await fixture.redis.exists(`${fixture.prefix}-payments:{orders:a}:answer`)).toBe(1);
    await fixture.redis.del(
      `${fixture.prefix}-payments:{order:7}:highest`,
      `${fixture.prefix}-payments:{orders:a}:answer`,
    );
  });

  test('turn errors into HTTP responses even without an unnamed instance', async () => {
    @Controller()
    class OnlyPayments {
      @Get()
      @LockedHandler('order', { ...INSTANCE, wait: 0 })
      get(): string {
        return 'got';
      }
    }
    const module = await Test.createTestingModule({ imports: [payments()], controllers: [OnlyPayments] })
      .setLogger(fixture.logs)
      .compile();
    const nest = module.createNestApplication();
    fixture.closeLater(() => nest.close());
    await nest.listen(0, '127.0.0.1');
    await holdsPayment('order');
    expect((await fetch(await nest.getUrl())).status).toBe(429);
  });

  test('fail the startup and name the missing import if no module provides them', async () => {
    // Nest doesn't close the providers that it created before a failed startup, so these stores are in memory.
    const lock = { connection: undefined, store: 'memory' } as const;
    const inMemory = RedisLockModule.forRoot({ name: 'payments', store: 'memory' });
    const error = await rejection(fixture.module({ lock, providers: [Orders] }));
    expect((error as Error).message).toMatch(/RedisLockModule\.forRoot\(\{ name: 'payments' \}\)/);

    @Injectable()
    class OnlyMethods {
      @Locked('order', { instance: 'invoices' })
      async pay(): Promise<void> {}
    }
    const other = await rejection(fixture.module({ lock, imports: [inMemory], providers: [OnlyMethods] }));
    expect((other as Error).message).toMatch(/OnlyMethods.*RedisLockModule\.forRoot\(\{ name: 'invoices' \}\)/s);
  });

  test('work with forRootAsync, isGlobal: false and an overriding subclass', async () => {
    @Injectable()
    class SpecialOrders extends Orders {
      override async pay(id: number): Promise<number> {
        return id * 2;
      }
    }
    const lockModule = RedisLockModule.forRootAsync({
      name: 'payments',
      isGlobal: false,
      useFactory: async () => ({ connection: sharedRedisUrl(), prefix: `${fixture.prefix}-payments` }),
    });
    @Module({ imports: [lockModule], providers: [SpecialOrders], exports: [SpecialOrders] })
    class OrdersModule {}
    const nest = await fixture.module({ imports: [OrdersModule] });
    await holdsPayment('order:7');
    expect(await rejection(nest.get(SpecialOrders).pay(7))).toMatchObject({ code: 'LOCK_BUSY' });
    expect(await nest.get(SpecialOrders).pay(8)).toBe(16);
  });

  test('work with attachLocks and overrideProvider', async () => {
    const locks = createLockClient({ store: 'memory' });
    const byHand = attachLocks(new Orders(undefined as never), locks, INSTANCE);
    expect(await byHand.pay(7)).toBe(7);
    expect(await rejection(new Promise((resolve) => resolve(byHand.buy(7))))).toBeInstanceOf(LockArgumentError);
    const error = thrownBy(() => attachLocks(new Orders(undefined as never), locks, { instance: 'invoices' }));
    expect((error as Error).message).toMatch(
      /no @Locked, @CronLocked or @Idempotent method of the instance "invoices"/,
    );
    await locks.close();

    const recording = new RecordingLockService();
    const module = await Test.createTestingModule({
      imports: [fixture.lockModule(), payments()],
      providers: [Orders],
    })
      .overrideProvider(getLockServiceToken('payments'))
      .useValue(recording)
      .compile();
    fixture.closeLater(() => module.close());
    await module.get(Orders).pay(7);
    expect(recording.keys).toEqual(['order:7']);
  });

  test('reject an invalid name, and the http option', async () => {
    for (const name of ['', 7, null]) {
      expect(thrownBy(() => RedisLockModule.forRoot({ name: name as string, store: 'memory' }))).toBeInstanceOf(
        LockArgumentError,
      );
    }
    const define = (): unknown => {
      class Wrong {
        @Locked('order', { instance: '' })
        async pay(): Promise<void> {}
      }
      return Wrong;
    };
    expect(thrownBy(define)).toMatchObject({ code: 'LOCK_ARGUMENT' });
    const http = RedisLockModule.forRoot({ name: 'payments', store: 'memory', http: false });
    expect(((await rejection(fixture.compile({ imports: [http] }))) as Error).message).toMatch(
      /RedisLockModule "payments": option "http" applies to all instances/,
    );
  });
});
