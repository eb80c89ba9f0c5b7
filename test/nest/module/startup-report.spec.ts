import { expect, test } from '@jest/globals';
import { Controller, Get, Injectable, Scope } from '@nestjs/common';
import {
  CronLocked,
  Idempotent,
  LockDefaults,
  Locked,
  LockedHandler,
  lockKey,
  RedisLockModule,
} from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

@Injectable()
@LockDefaults({ namespace: 'shop', ttl: '10s' })
class Orders {
  @Locked('order:<id>', { wait: '2s' })
  async buy(id: number): Promise<number> {
    return id;
  }

  @Locked(['a:<0>', 'b'])
  @Idempotent((id: number) => lockKey`receipt:${id}`, { keep: '3d' })
  async receipt(id: number): Promise<number> {
    return id;
  }

  @Locked('invoice', { instance: 'payments' })
  async invoice(): Promise<void> {}
}

@Injectable({ scope: Scope.REQUEST })
class SpecialOrders extends Orders {
  @Locked('special', { onBusy: 'skip' })
  async special(): Promise<undefined> {}
}

@Controller()
class OrdersController {
  @Get()
  @LockedHandler('order:<params.id:int>')
  get(): string {
    return 'got';
  }

  @CronLocked('report', { minHold: '1m' })
  async report(): Promise<void> {}
}

@Injectable()
class Unlocked {
  async buy(): Promise<void> {}
}

describeWithRedis('The startup report', () => {
  const fixture = NestFixture.use();

  test('logs the locked methods with their keys and options at debug level', async () => {
    await fixture.module({
      imports: [RedisLockModule.forRoot({ name: 'payments', store: 'memory' })],
      controllers: [OrdersController],
      providers: [
        Orders,
        SpecialOrders,
        Unlocked,
        { provide: 'orders', useExisting: Orders },
        { provide: 'made', useFactory: () => new Unlocked() },
        { provide: 'function', useValue: () => 7 },
      ],
    });
    const inherited = [
      `buy: @Locked "shop:order:<id>" { ttl: '10s', wait: '2s' }`,
      `receipt: @Locked "shop:a:<0>" and "shop:b" { ttl: '10s' }, @Idempotent "shop:(function)" { ttl: '10s', keep: '3d' }`,
      `invoice: @Locked "shop:invoice" { ttl: '10s', instance: 'payments' }`,
    ];
    expect(fixture.logs.of('debug').toSorted()).toEqual(
      [
        ...inherited.map((line) => `Orders.${line}`),
        ...inherited.map((line) => `SpecialOrders.${line}`),
        `SpecialOrders.special: @Locked "shop:special" { ttl: '10s', onBusy: 'skip' }`,
        `OrdersController.report: @CronLocked "scheduler:report" { minHold: '1m' }`,
        'OrdersController.get: @LockedHandler "order:<params.id:int>"',
      ].toSorted(),
    );
  });
});
