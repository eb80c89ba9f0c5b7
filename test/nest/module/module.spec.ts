import { describe, expect, jest, test } from '@jest/globals';
import { Inject, Injectable, Module, type ModuleMetadata } from '@nestjs/common';
import {
  LockArgumentError,
  Locked,
  LockService,
  MemoryLockStore,
  RedisLockModule,
  type RedisLockModuleOptions,
  type RedisLockOptionsFactory,
} from 'nestjs-redis-lock';
import { Test } from '@nestjs/testing';
import { rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis, newRedis, redisOptions, sharedRedisUrl } from '../../support/servers/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';
import { Overlap } from '../support/overlap.js';

@Injectable()
class Orders {
  readonly overlap = new Overlap();

  @Locked('order:<id>')
  async buy(id: number): Promise<number> {
    return this.overlap.during(async () => id);
  }
}

type Imports = NonNullable<ModuleMetadata['imports']>;

describeWithRedis('RedisLockModule', () => {
  const fixture = NestFixture.use();
  const options = (): RedisLockModuleOptions => ({ connection: sharedRedisUrl(), prefix: fixture.prefix });

  @Injectable()
  class OptionsFactory implements RedisLockOptionsFactory {
    createRedisLockOptions(): RedisLockModuleOptions {
      return options();
    }
  }

  @Module({
    providers: [OptionsFactory, { provide: 'URL', useFactory: sharedRedisUrl }],
    exports: ['URL', OptionsFactory],
  })
  class ConfigModule {}

  test.each<[string, () => Imports]>([
    ['forRoot', () => [RedisLockModule.forRoot(options())]],
    [
      'forRootAsync with useFactory',
      () => [
        RedisLockModule.forRootAsync({
          imports: [ConfigModule],
          inject: ['URL'],
          useFactory: async (connection: string) => ({ connection, prefix: fixture.prefix }),
        }),
      ],
    ],
    ['forRootAsync with useClass', () => [RedisLockModule.forRootAsync({ useClass: OptionsFactory })]],
    [
      'forRootAsync with useExisting',
      () => [RedisLockModule.forRootAsync({ imports: [ConfigModule], useExisting: OptionsFactory })],
    ],
  ])('applies its options and is global with %s', async (_how, imports) => {
    @Module({ providers: [Orders], exports: [Orders] })
    class OrdersModule {}
    const app = await fixture.compile({ imports: [OrdersModule, ...imports()] });
    await fixture.lockElsewhere('order:7');
    expect(await locksOf(app).isLocked('order:7')).toBe(true);
    expect(await Promise.all([app.get(Orders).buy(8), app.get(Orders).buy(8)])).toEqual([8, 8]);
    expect(app.get(Orders).overlap).toMatchObject({ runs: 2, most: 1 });
  });

  test('is available only where it is imported with isGlobal: false, and the startup error names the import', async () => {
    const lockModule = RedisLockModule.forRoot({ store: 'memory', isGlobal: false });
    @Module({ imports: [lockModule], providers: [Orders] })
    class WithLocks {}
    @Module({ providers: [Orders] })
    class WithoutLocks {}

    const app = await fixture.compile({ imports: [WithLocks] });
    expect(await app.get(Orders, { strict: false }).buy(7)).toBe(7);
    const error = await rejection(fixture.compile({ imports: [lockModule, WithoutLocks] }));
    expect((error as Error).message).toMatch(/Orders.*LockService \(import RedisLockModule\.forRoot\)/s);
    expect((error as Error).message).toContain(
      'second copy of nestjs-redis-lock: make nestjs-redis-lock a peer dependency',
    );
  });

  test('admits concurrent callers and never uses Redis with enabled: false', async () => {
    for (const extra of [{}, { connection: 'redis://127.0.0.1:1' }]) {
      const app = await fixture.compile({
        imports: [RedisLockModule.forRoot({ enabled: false, ...extra })],
        providers: [Orders],
      });
      const { overlap } = app.get(Orders);
      overlap.untilAtOnce = 2;
      expect(await Promise.all([app.get(Orders).buy(7), app.get(Orders).buy(7)])).toEqual([7, 7]);
      expect(overlap.most).toBe(2);
      await app.close();
    }
  });

  test.each<[string, () => RedisLockModuleOptions['connection']]>([
    ['a URL', sharedRedisUrl],
    ['ioredis options', redisOptions],
  ])('stores locks in the Redis given as %s', async (_what, connection) => {
    const app = await fixture.module({ providers: [Orders], lock: { connection: connection() } });
    await locksOf(app).run('order:7', async () => {
      expect(await fixture.lockedKeys()).toEqual(['order:7']);
    });
  });

  test("never uses, changes or closes the user's own ioredis client", async () => {
    const mine = newRedis(sharedRedisUrl(), { keyPrefix: 'mine:', lazyConnect: true });
    fixture.closeLater(() => mine.disconnect());
    const before = { ...mine.options };
    const listeners = mine.eventNames();

    const app = await fixture.module({ providers: [Orders], lock: { connection: mine } });
    await locksOf(app).run('order:7', async () => {
      expect(await fixture.lockedKeys()).toEqual(['order:7']);
    });
    expect(mine.status).toBe('wait');
    await mine.set(fixture.prefix, 'x', 'EX', 60);
    await app.close();

    expect(await mine.get(fixture.prefix)).toBe('x');
    expect(mine.status).toBe('ready');
    expect(mine.options).toEqual(before);
    expect(mine.eventNames()).toEqual(listeners);
    await mine.del(fixture.prefix);
  });

  test("uses the user's own store, and does not close it with the application", async () => {
    const store = new MemoryLockStore();
    let closed = 0;
    const close = store.close.bind(store);
    store.close = async () => {
      closed++;
      return close();
    };
    const app = await fixture.compile({ imports: [RedisLockModule.forRoot({ store })], providers: [Orders] });
    await locksOf(app).run('order:7', async () => {
      expect(await store.inspect('order:7')).toMatchObject({ status: 'held' });
    });
    await app.close();
    expect(closed).toBe(0);
    await store.close();
  });

  test.each<[string, object, RegExp]>([
    ['an invalid duration', { ttl: '5 parsecs' }, /"ttl".*5 parsecs/],
    ['a ttl of zero', { ttl: 0 }, /"ttl"/],
    ['a nested duration', { shutdown: { drain: -1 } }, /"shutdown\.drain"/],
    ['a nested option that does not exist', { backoff: { maximum: 1 } }, /"backoff\.maximum"/],
    ['an option that does not exist', { tll: '10s' }, /"tll"/],
    ['a prefix that Redis could misread', { prefix: 'a{b}' }, /"prefix"/],
    ['an invalid flag', { renew: 'often' }, /"renew"/],
    ['a logger that cannot warn', { logger: { error: () => undefined } }, /"logger" must be an object with warn/],
    ['both a connection and a store', { store: 'memory' }, /"connection", "nodes" and "store"/],
    ['neither a connection nor a store', { connection: undefined }, /"connection", "nodes" and "store"/],
    ['an empty URL', { connection: '' }, /"connection"/],
    ['a non-Redis URL', { connection: 'http://localhost' }, /"connection"/],
    ['a number', { connection: 6379 }, /"connection"/],
    ['an invalid store', { connection: undefined, store: {} }, /"store"/],
  ])('fails to start and names the invalid option: %s', async (_what, bad, message) => {
    const forRoot = async (): Promise<unknown> =>
      fixture.compile({ imports: [RedisLockModule.forRoot({ ...options(), ...bad })] });
    const forRootAsync = async (): Promise<unknown> =>
      fixture.compile({ imports: [RedisLockModule.forRootAsync({ useFactory: () => ({ ...options(), ...bad }) })] });
    for (const start of [forRoot, forRootAsync]) {
      const error = await rejection(start());
      expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', message: expect.stringMatching(message) });
    }
  });

  test.each<[string, () => unknown, RegExp]>([
    ['forRoot without options', () => RedisLockModule.forRoot(null as never), /^RedisLockModule\.forRoot: .*an object/],
    ['forRoot with a URL', () => RedisLockModule.forRoot('redis://localhost' as never), /must be an object/],
    ['forRootAsync without options', () => RedisLockModule.forRootAsync(null as never), /forRootAsync: .*an object/],
    ['forRootAsync without any factory', () => RedisLockModule.forRootAsync({}), /exactly one of "useFactory"/],
    ['an invalid useFactory', () => RedisLockModule.forRootAsync({ useFactory: {} as never }), /"useFactory" \(a func/],
    ['an invalid useClass', () => RedisLockModule.forRootAsync({ useClass: null as never }), /"useClass"/],
    ['an invalid useExisting', () => RedisLockModule.forRootAsync({ useExisting: null as never }), /"useExisting"/],
    [
      'two factories',
      () => RedisLockModule.forRootAsync({ useFactory: options, useClass: OptionsFactory }),
      /exactly one of/,
    ],
    [
      'isGlobal as a string',
      () => RedisLockModule.forRoot({ ...options(), isGlobal: 'no' as never }),
      /"isGlobal" must be true or false \(got 'no'\)/,
    ],
  ])('throws when the module is defined: %s', (_, define, message) => {
    const error = thrownBy(define);
    expect(error).toBeInstanceOf(LockArgumentError);
    expect(error).toHaveProperty('message', expect.stringMatching(message));
  });

  test('fails to start if the factory returns nothing', async () => {
    const imports = [RedisLockModule.forRootAsync({ useFactory: () => undefined as never })];
    expect(await rejection(fixture.compile({ imports }))).toMatchObject({ code: 'LOCK_ARGUMENT' });
  });

  test('injects the same LockService that the decorators use', async () => {
    @Injectable()
    class Service {
      constructor(@Inject(LockService) readonly locks: LockService) {}
    }
    const app = await fixture.module({ providers: [Service, Orders] });
    await app.get(Service).locks.run('order:7', async () => {
      // Only the same client can re-enter the lock.
      expect(await app.get(Orders).buy(7)).toBe(7);
    });
  });
});

describe('forRoot in two modules', () => {
  test.each([
    [{}, 1],
    [{ name: 'other' }, 0],
    [{ prefix: 'other', isGlobal: false }, 0],
  ])('with %j in the second module, logs %i warnings at startup', async (second, count) => {
    const warn = jest.fn();
    const options = { store: 'memory', logger: { warn } } as const;
    @Module({ imports: [RedisLockModule.forRoot({ ...options, ...second })] })
    class Feature {}
    const app = await Test.createTestingModule({ imports: [RedisLockModule.forRoot(options), Feature] }).compile();
    await app.init();
    await app.close();
    expect(warn.mock.calls.flat()).toEqual(Array(count).fill(expect.stringContaining('Import it once')));
  });
});
