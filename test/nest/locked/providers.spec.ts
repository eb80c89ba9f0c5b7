import { expect, test } from '@jest/globals';
import { Controller, Get, Injectable, Module, Param, Scope, type ModuleMetadata } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { currentLock, isLockError, Locked, LockedHandler, LockService } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { firstValueFrom } from 'rxjs';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, uniquePrefix } from '../../support/servers/redis.js';
import { microservice, TRANSPORTS } from '../entry-points/microservice.js';

const service = uniquePrefix();

@Injectable()
class Orders {
  @Locked('order:<id>', { wait: 0 })
  async buy(id: number): Promise<string> {
    return `${id} under ${currentLock().key}`;
  }

  async buyThroughThis(id: number): Promise<string> {
    return this.buy(id);
  }
}

@Injectable()
class SpecialOrders extends Orders {
  override async buy(id: number): Promise<string> {
    return `special ${await super.buy(id)}`;
  }
}

@Injectable({ scope: Scope.TRANSIENT })
class TransientOrders extends Orders {}

/** Wraps an object in a Proxy that intercepts each call, as tracing libraries do. */
function traced<T extends object>(target: T, calls: string[]): T {
  return new Proxy(target, {
    get: (object, name, receiver) => {
      const value: unknown = Reflect.get(object, name, receiver);
      if (typeof value !== 'function') return value;
      return (...args: unknown[]): unknown => {
        calls.push(String(name));
        return Reflect.apply(value, receiver, args);
      };
    },
  });
}

@Controller('stacked')
class Stacked {
  @LockedHandler('user:<headers.x-user>', { wait: 0 })
  @Get('above/:id')
  @Locked('order:<id>', { wait: 0 })
  async above(@Param('id') id: string): Promise<string> {
    return `${currentLock('user:3').key} and ${currentLock(`order:${id}`).key}`;
  }

  @Locked('order:<id>', { wait: 0 })
  @Get('below/:id')
  @LockedHandler('user:<headers.x-user>', { wait: 0 })
  async below(@Param('id') id: string): Promise<string> {
    return `${currentLock('user:3').key} and ${currentLock(`order:${id}`).key}`;
  }

  @LockedHandler('user:<headers.x-user>', { wait: 0 })
  @LockedHandler('order:<params.id>', { wait: 0 })
  @Get('twice/:id')
  twice(@Param('id') id: string): string {
    return `${currentLock('user:3').key} and ${currentLock(`order:${id}`).key}`;
  }

  @LockedHandler('order:<params.id>', { wait: 0 })
  @Locked('order:<id>', { wait: 0 })
  @Get('same/:id')
  async same(@Param('id') id: string): Promise<string> {
    return currentLock(`order:${id}`).key;
  }
}

/** A base class, as a library might provide for an application's controllers. */
abstract class BaseController {
  @Get(':id')
  @LockedHandler('order:<params.id>', { wait: 0 })
  get(@Param('id') id: string): string {
    return id;
  }
}

@Controller('inherits')
class Inherits extends BaseController {}

@Controller('overrides')
class Overrides extends BaseController {
  @Get(':id')
  override get(@Param('id') id: string): string {
    return id;
  }
}

@Controller({ path: 'request-scoped', scope: Scope.REQUEST })
class RequestScoped extends BaseController {
  @MessagePattern(`${service}:locked`)
  @Locked('order:<order.id>', { wait: 0 })
  async locked(@Payload() order: { id: number }): Promise<string> {
    return `${order.id} under ${currentLock().key}`;
  }

  @MessagePattern(`${service}:handler`)
  @LockedHandler('order:<data.id>', { wait: 0 })
  handler(@Payload() order: { id: number }): string {
    return `${order.id} under ${currentLock().key}`;
  }
}

const LOCKED = ['7 under order:7', '7 under order:7', 'LOCK_BUSY', 'LOCK_BUSY'];
const SPECIAL = ['special 7 under order:7', 'special 7 under order:7', 'LOCK_BUSY', 'LOCK_BUSY'];

describeWithRedis('A lock decorator', () => {
  const fixture = NestFixture.use();

  /** Returns the results of calls, followed by their error codes while another process holds the lock. */
  const tryOut = async (orders: Orders): Promise<unknown[]> => {
    const results = [await orders.buy(7), await orders.buyThroughThis(7)];
    await fixture.expectNothingLocked();
    const elsewhere = await fixture.lockElsewhere('order:7');
    const errors = [await rejection(orders.buy(7)), await rejection(orders.buyThroughThis(7))];
    await elsewhere.release();
    return [...results, ...errors.map((error) => isLockError(error) && error.code)];
  };
  const build = async (provider: NonNullable<ModuleMetadata['providers']>[number]): Promise<Orders> =>
    (await fixture.module({ providers: [Orders, provider] })).get<Orders>('ORDERS');

  test('works through a Proxy around the provider', async () => {
    const useFactory = (orders: Orders): Orders => new Proxy(orders, {});
    expect(await tryOut(await build({ provide: 'ORDERS', inject: [Orders], useFactory }))).toEqual(LOCKED);
  });

  test('works through nested Proxies that wrap each call', async () => {
    const calls: string[] = [];
    const useFactory = (orders: Orders): Orders => traced(traced(orders, calls), calls);
    expect(await tryOut(await build({ provide: 'ORDERS', inject: [Orders], useFactory }))).toEqual(LOCKED);
    expect(calls).toContain('buy');
  });

  test('works if the method is replaced on the instance, as tracing does at startup', async () => {
    const orders = (await fixture.module({ providers: [Orders] })).get(Orders);
    const buy = Reflect.get<Orders, 'buy'>(orders, 'buy');
    orders.buy = async (id) => Reflect.apply(buy, orders, [id]);
    expect(await tryOut(orders)).toEqual(LOCKED);
  });

  test('works with useClass and useExisting', async () => {
    expect(await tryOut(await build({ provide: 'ORDERS', useClass: SpecialOrders }))).toEqual(SPECIAL);
    expect(await tryOut(await build({ provide: 'ORDERS', useExisting: Orders }))).toEqual(LOCKED);
  });

  test('works with a useFactory that calls ModuleRef.create', async () => {
    const useFactory = async (ref: ModuleRef): Promise<Orders> => ref.create(SpecialOrders);
    expect(await tryOut(await build({ provide: 'ORDERS', inject: [ModuleRef], useFactory }))).toEqual(SPECIAL);
  });

  test('works with a useFactory that calls new and attachLocks, also through a Proxy', async () => {
    const useFactory = (locks: LockService): Orders => attachLocks(new SpecialOrders(), locks);
    expect(await tryOut(await build({ provide: 'ORDERS', inject: [LockService], useFactory }))).toEqual(SPECIAL);
    const proxied = (locks: LockService): Orders => attachLocks(new Proxy(new Orders(), {}), locks);
    expect(await tryOut(await build({ provide: 'ORDERS', inject: [LockService], useFactory: proxied }))).toEqual(
      LOCKED,
    );
  });

  test('makes two instances of a transient provider exclude each other', async () => {
    const app = await fixture.module({ providers: [TransientOrders] });
    const [one, other] = [await app.resolve(TransientOrders), await app.resolve(TransientOrders)];
    expect(one).not.toBe(other);
    expect(await tryOut(one)).toEqual(LOCKED);
    expect(await tryOut(other)).toEqual(LOCKED);
    const settled = await Promise.allSettled([one.buy(7), other.buy(7)]);
    expect(settled.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  });

  for (const platform of PLATFORMS) {
    test.each([
      ['above', ['user:3', 'order:7']],
      ['below', ['user:3', 'order:7']],
      // Nest orders a method's interceptors as its decorators are evaluated, from the bottom up.
      ['twice', ['order:7', 'user:3']],
    ])(`stacks with another on ${platform}: the route "%s" acquires %j in that order`, async (route, order) => {
      const server = await fixture.server({ controllers: [Stacked], platform });
      const acquired = recordEvents(server.locks, 'acquired');
      const request = async () => server.get(`/stacked/${route}/7`, { headers: { 'x-user': '3' } });
      expect((await request()).text).toBe('user:3 and order:7');
      expect(acquired.map(({ key }) => key)).toEqual(order);
      for (const key of ['user:3', 'order:7']) {
        const elsewhere = await fixture.lockElsewhere(key);
        expect((await request()).status).toBe(429);
        await elsewhere.release();
      }
      await fixture.expectNothingLocked();
    });

    test(`re-enters an outer lock with the same key on ${platform}`, async () => {
      const server = await fixture.server({ controllers: [Stacked], platform });
      expect((await server.get('/stacked/same/7')).text).toBe('order:7');
      await fixture.expectNothingLocked();
    });

    test(`is inherited as @LockedHandler on ${platform}, but lost in an override, as @Get is`, async () => {
      const lock = { warnings: { HANDLER_NOT_INTERCEPTED: 'off' } } as const;
      const server = await fixture.server({ controllers: [Inherits, Overrides, RequestScoped], platform, lock });
      expect((await server.get('/inherits/7')).status).toBe(200);
      expect((await server.get('/request-scoped/7')).status).toBe(200);
      await fixture.lockElsewhere('order:7');
      expect((await server.get('/inherits/7')).status).toBe(429);
      expect((await server.get('/request-scoped/7')).status).toBe(429);
      expect((await server.get('/overrides/7')).status).toBe(200);
    });
  }

  test.each(TRANSPORTS)('works in a request-scoped microservice controller over %s', async (transport) => {
    const { client } = await microservice(fixture, transport, { controllers: [RequestScoped] });
    const send = async (pattern: string, id: number): Promise<unknown> =>
      firstValueFrom(client.send(`${service}:${pattern}`, { id }));
    await fixture.lockElsewhere('order:7');
    for (const pattern of ['locked', 'handler']) {
      expect(await send(pattern, 8)).toBe('8 under order:8');
      expect(await rejection(send(pattern, 7))).toEqual({ status: 'error', message: 'Internal server error' });
    }
  });

  test.each(['before', 'after'])('works in a feature module that is imported %s ours', async (order) => {
    @Module({ controllers: [Stacked], providers: [Orders], exports: [Orders] })
    class ShopModule {}
    const imports = order === 'before' ? [ShopModule, fixture.lockModule()] : [fixture.lockModule(), ShopModule];
    expect(await tryOut((await fixture.compile({ imports })).get(Orders))).toEqual(LOCKED);
  });
});
