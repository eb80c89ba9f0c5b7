import { expect, test } from '@jest/globals';
import { Controller, Get, Injectable, Param, type Type } from '@nestjs/common';
import {
  CronLocked,
  currentLock,
  Idempotent,
  IdempotentHandler,
  LockArgumentError,
  LockDefaults,
  Locked,
  LockedHandler,
  lockKey,
} from 'nestjs-redis-lock';
import { recordEvents, rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

@Injectable()
@LockDefaults({ namespace: 'shop', ttl: '10m', wait: 0 })
class Orders {
  @Locked('order:<id>')
  async buy(id: number): Promise<string> {
    return `${id}: ${currentLock().key} ${currentLock().remaining > 300_000}`;
  }

  @Locked((id: number) => [lockKey`order:${id}`, 'stock'], { ttl: '1m' })
  async both(id: number): Promise<string> {
    return `${id}: ${currentLock().keys.join()} ${currentLock().remaining > 300_000}`;
  }

  @Locked('waiting', { wait: 100 })
  async waiting(): Promise<void> {}

  @Idempotent('receipt:<id>')
  async receipt(id: number): Promise<number> {
    return id;
  }
}

@Injectable()
@LockDefaults({ namespace: 'shop' })
class Reports {
  @CronLocked('report', { minHold: 0 })
  async report(): Promise<string | undefined> {
    return currentLock().key;
  }
}

@Injectable()
class SpecialOrders extends Orders {}

@Injectable()
@LockDefaults({ namespace: 'outlet' })
class OutletOrders extends Orders {}

@Controller()
@LockDefaults({ namespace: 'web', wait: 0 })
class OrdersController {
  @Get('handler/:id')
  @LockedHandler('order:<params.id>')
  handler(@Param('id') id: string): string {
    return id;
  }

  @Get('idempotent')
  @IdempotentHandler('orders')
  idempotent(): string {
    return 'done';
  }
}

describeWithRedis('@LockDefaults', () => {
  const fixture = NestFixture.use();

  test('applies its options and namespace, and lets a method override them', async () => {
    const app = await fixture.module({ providers: [Orders] });
    const orders = app.get(Orders);
    expect(await orders.buy(7)).toBe('7: shop:order:7 true');
    expect(await orders.both(7)).toBe('7: shop:order:7,shop:stock false');
    const refused = recordEvents(locksOf(app), 'refused');
    await fixture.lockElsewhere('shop:order:7');
    // Behind a holder in its own process, a short wait times out however late Redis replies.
    await locksOf(app).acquire('shop:waiting');
    await fixture.lockElsewhere('shop:receipt:7');
    expect(await rejection(orders.buy(7))).toMatchObject({ code: 'LOCK_BUSY', key: 'shop:order:7' });
    expect(await rejection(orders.waiting())).toMatchObject({ code: 'LOCK_TIMEOUT' });
    expect(await rejection(orders.receipt(7))).toMatchObject({ code: 'LOCK_BUSY' });
    expect(refused.map(({ template }) => template)).toEqual(['shop:order:<>', 'shop:waiting', 'shop:receipt:<>']);
  });

  test('does not add its namespace to the name of a scheduled task', async () => {
    const reports = (await fixture.module({ providers: [Reports] })).get(Reports);
    expect(await reports.report()).toBe('scheduler:report');
  });

  test('is inherited by a subclass, which may override single options', async () => {
    const app = await fixture.module({ providers: [Orders, SpecialOrders, OutletOrders] });
    expect(await app.get(SpecialOrders).buy(7)).toBe('7: shop:order:7 true');
    expect(await app.get(OutletOrders).buy(7)).toBe('7: outlet:order:7 true');
    expect(await app.get(Orders).buy(7)).toBe('7: shop:order:7 true');
  });

  test('applies to handlers', async () => {
    const server = await fixture.server({ controllers: [OrdersController] });
    await fixture.lockElsewhere('web:order:7');
    expect((await server.get('/handler/7')).status).toBe(429);
    expect((await server.get('/handler/8')).text).toBe('8');
    await fixture.lockElsewhere('web:orders:a');
    expect((await server.get('/idempotent', { headers: { 'idempotency-key': 'a' } })).status).toBe(409);
  });

  test.each<[string, object, RegExp]>([
    ['an unknown option', { tll: 1 }, /@LockDefaults on Wrong.*unknown option "tll"/],
    ['a wrong value', { ttl: 0 }, /@LockDefaults on Wrong.*"ttl"/],
    ['a per-lock option', { permits: 2 }, /"permits" can only be set per lock/],
    ['an empty namespace', { namespace: '' }, /"namespace" must be .*\(got ''\)/],
    ['a non-string namespace', { namespace: 7 }, /"namespace" must be .*\(got 7\)/],
    ["a default that conflicts with a method's options", { minHold: '1m' }, /@Locked on buy.*"minHold"/],
  ])('rejects %s when the class is defined', (_, options, message) => {
    const error = thrownBy(() => {
      @LockDefaults(options)
      class Wrong {
        @Locked('order', { maxHold: '10s' })
        async buy(): Promise<void> {}
      }
      return Wrong;
    });
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(message);
  });

  test("fails the startup on only one side of a class decorator's proxy, and works on both", async () => {
    const defaults = LockDefaults({ namespace: 'shop' });
    const proxied: ClassDecorator = (type) => new Proxy(type, {});
    const ordersWith = (...decorators: ClassDecorator[]): Type => {
      class Traced {
        @Get()
        @LockedHandler('order')
        get(): string {
          return currentLock().key;
        }
      }
      return Reflect.decorate([Controller(), ...decorators], Traced) as Type;
    };
    const below = ordersWith(proxied, defaults);
    @Controller()
    class Child extends below {}
    for (const type of [below, Child, ordersWith(defaults, proxied)])
      await expect(fixture.module({ controllers: [type] })).rejects.toThrow(
        /^@LockDefaults on Traced.*both above and below/,
      );
    const server = await fixture.server({ controllers: [ordersWith(defaults, proxied, defaults)] });
    expect((await server.get('/')).text).toBe('shop:order');
  });

  test('rejects a call whose key becomes too long with the namespace', async () => {
    const app = await fixture.module({ providers: [Orders] });
    expect(await rejection(app.get(Orders).buy('x'.repeat(1_015) as never))).toMatchObject({ code: 'LOCK_ARGUMENT' });
  });
});
