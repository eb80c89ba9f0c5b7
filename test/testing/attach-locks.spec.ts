import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import {
  createLockClient,
  currentLock,
  Locked,
  LockArgumentError,
  LockBusyError,
  RedisLockModule,
} from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { rejection, thrownBy } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { locksOf, NestFixture } from '../nest/support/nest-fixture.js';

@Injectable()
class Orders {
  constructor(readonly shop: string) {}

  @Locked('order:<id>', { wait: 0 })
  async buy(id: number): Promise<string> {
    return `${this.shop} ${id} ${currentLock().key}`;
  }
}

class SpecialOrders extends Orders {
  override async buy(id: number): Promise<string> {
    return `special ${id} ${currentLock().key}`;
  }
}

class WithoutLocks {
  async buy(id: number): Promise<number> {
    return id;
  }
}

describeWithRedis('An instance that Nest did not build', () => {
  const fixture = NestFixture.use();

  test('throws an error with a remedy if it was created with new', async () => {
    const error = await rejection(Promise.resolve().then(async () => new Orders('x').buy(7)));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(
      /^Orders\.buy is locked.*Nest did not build it.*attachLocks\(instance, locks\)/,
    );
  });

  test('gets its service before any hook with useFactory and useValue, also for an override', async () => {
    class Special extends Orders {
      early = '';

      async onModuleInit(): Promise<void> {
        this.early = await (this as Orders).buy(8);
      }

      override async buy(): Promise<string> {
        return currentLock().key;
      }
    }
    const providers = [
      { provide: 'FACTORY', useFactory: () => new Special('factory') },
      { provide: 'VALUE', useValue: new Orders('value') },
      { provide: 'FROZEN', useValue: Object.freeze(new Orders('frozen')) },
    ];
    // The second application gets the same value as the first.
    for (let round = 0; round < 2; round++) {
      const app = await fixture.module({ providers });
      expect([app.get<Special>('FACTORY').early, await app.get<Orders>('VALUE').buy(7)]).toEqual([
        'order:8',
        'value 7 order:7',
      ]);
      await app.close();
    }
  });

  test('keeps the client that attachLocks gave a provider, and gets none if several services could be meant', async () => {
    class Special extends Orders {
      override async buy(): Promise<string> {
        return 'unlocked';
      }
    }
    const own = attachLocks(new Orders('own'), fixture.client({ enabled: false }));
    const app = await fixture.module({
      imports: [RedisLockModule.forRoot({ store: 'memory', prefix: 'other', isGlobal: false })],
      providers: [
        { provide: 'OWN', useValue: own },
        { provide: Special, useFactory: () => new Special('special') },
      ],
    });
    await fixture.lockElsewhere('order:7');
    expect(await own.buy(7)).toBe('own 7 order:7');
    await expect(async () => app.get(Special).buy()).rejects.toThrow('has no LockService');
  });

  test('has the same error as a call in a constructor, whose remedy works', async () => {
    @Injectable()
    class InConstructor {
      constructor() {
        void this.warmUp();
      }

      @Locked('cache')
      async warmUp(): Promise<void> {}
    }
    @Injectable()
    class InHook {
      key = '';

      async onModuleInit(): Promise<void> {
        await this.warmUp();
      }

      @Locked('cache')
      async warmUp(): Promise<void> {
        this.key = currentLock().key;
      }
    }
    // A module that fails to compile can't be closed, so it gets no connection.
    await expect(
      fixture.compile({ imports: [RedisLockModule.forRoot({ store: 'memory' })], providers: [InConstructor] }),
    ).rejects.toThrow(/^InConstructor\.warmUp is locked.*its constructor is still running.*onModuleInit/);
    expect((await fixture.module({ providers: [InHook] })).get(InHook).key).toBe('cache');
  });

  test('is also reported as the cause if a method is called without its `this`', async () => {
    const app = await fixture.module({ providers: [{ provide: String, useValue: 'x' }, Orders] });
    const buy = Reflect.get<Orders, 'buy'>(app.get(Orders), 'buy');
    const error = await rejection(Promise.resolve().then(async () => buy(7)));
    expect((error as Error).message).toMatch(/^Orders\.buy is locked/);
  });

  test('uses the client of an application after attachLocks', async () => {
    const app = await fixture.module({ providers: [] });
    const orders = attachLocks(new Orders('attached'), locksOf(app));
    expect(await orders.buy(7)).toBe('attached 7 order:7');
    await fixture.lockElsewhere('order:7');
    expect(await rejection(orders.buy(7))).toBeInstanceOf(LockBusyError);
  });

  test('locks without Redis after attachLocks with a memory client, also in an override', async () => {
    const locks = createLockClient({ store: 'memory' });
    fixture.closeLater(() => locks.close());
    const orders = attachLocks(new SpecialOrders('x'), locks);
    expect(await orders.buy(7)).toBe('special 7 order:7');
    const busy = await locks.acquire('order:8');
    expect(await rejection(orders.buy(8))).toBeInstanceOf(LockBusyError);
    await busy.release();
  });

  test('uses the last client if attachLocks is called twice', async () => {
    const [first, second] = [fixture.client(), fixture.client({ prefix: `${fixture.prefix}-2` })];
    const orders = attachLocks(attachLocks(new Orders('x'), first), second);
    await fixture.lockElsewhere('order:7');
    expect(await orders.buy(7)).toBe('x 7 order:7');
  });

  test('is rejected by attachLocks, with its class name, if it has no locked method', () => {
    const error = thrownBy(() => attachLocks(new WithoutLocks(), fixture.client()));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(
      /attachLocks: WithoutLocks has no @Locked, @CronLocked or @Idempotent method/,
    );
  });
});
