import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Controller, Get, Injectable, Param, Module } from '@nestjs/common';
import { currentLock, Locked, LockLostError, LockService, LockShutdownError, type Duration } from 'nestjs-redis-lock';
import { NestFactory } from '@nestjs/core';
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { startRedis } from '../../../testkit/servers/index.ts';
import { recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, describeWithRedisServer, newRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { locksOf, NestFixture, PLATFORMS, shuttingDown } from '../support/nest-fixture.js';

@Injectable()
class Orders {
  entered = deferred();
  leave = deferred();
  signal!: AbortSignal;

  constructor(private readonly locks: LockService) {}

  @Locked('order:<id>', { ttl: '1m', wait: '30s' })
  async buy(id: string): Promise<string> {
    this.signal = currentLock().signal;
    this.entered.resolve();
    await this.leave.promise;
    return id;
  }

  @Locked('order:<id>', { ttl: '1m' })
  async buyWithNested(id: string): Promise<string> {
    const bought = await this.buy(id);
    const paid = await this.pay(id);
    return `${bought} ${paid} ${await this.locks.run(`ship:${id}`, () => 'shipped')}`;
  }

  @Locked('payment:<id>', { ttl: '1m' })
  async pay(id: string): Promise<string> {
    return `paid ${id}`;
  }
}

@Controller()
class OrderController {
  constructor(private readonly orders: Orders) {}

  @Get('orders/:id')
  async buy(@Param('id') id: string): Promise<string> {
    return this.orders.buyWithNested(id);
  }
}

describeWithRedis('Shutdown of an application with locks', () => {
  const fixture = NestFixture.use();
  const start = async (drain: Duration = '30s') => {
    const app = await fixture.module({ providers: [Orders], lock: { shutdown: { drain } } });
    return { app, orders: app.get(Orders), locks: locksOf(app) };
  };

  test('waits in close() for running work, and releases its lock', async () => {
    const { app, orders, locks } = await start();
    const released = recordEvents(locks, 'released');
    const order: string[] = [];
    const buying = orders.buy('7').then((id) => order.push(`bought ${id}`));
    await orders.entered.promise;

    const closing = app.close().then(() => order.push('closed'));
    await shuttingDown(locks);
    expect(await orders.pay('8')).toBe('paid 8');
    expect(await fixture.isLocked('order:7')).toBe(true);
    expect(orders.signal.aborted).toBe(false);
    orders.leave.resolve();
    await Promise.all([buying, closing]);

    expect(order).toEqual(['bought 7', 'closed']);
    expect(released).toMatchObject([{ key: 'payment:8' }, { key: 'order:7', outcome: 'released' }]);
    await fixture.expectNothingLocked();
  });

  test('grants only the nested locks of running work during drain()', async () => {
    const { locks, orders } = await start();
    const buying = orders.buyWithNested('7');
    await orders.entered.promise;
    const closing = locks.drain();
    expect(await rejection(orders.buy('8'))).toBeInstanceOf(LockShutdownError);
    orders.leave.resolve();
    expect(await buying).toBe('7 paid 7 shipped');
    await closing;
    await fixture.expectNothingLocked();
  });

  test('rejects waiting callers as soon as drain() begins', async () => {
    const { locks, orders } = await start();
    const buying = orders.buy('7');
    await orders.entered.promise;
    const inProcess = rejection(orders.buy('7'));
    await fixture.lockElsewhere('order:8');
    const { requested } = await fixture.watchRequests('order:8');
    const atRedis = rejection(orders.buy('8'));
    await requested();

    const closing = locks.drain();
    expect(await inProcess).toBeInstanceOf(LockShutdownError);
    expect(await atRedis).toBeInstanceOf(LockShutdownError);
    orders.leave.resolve();
    expect(await buying).toBe('7');
    await closing;
  });

  test('releases the lock and reports it as lost if work outlasts the drain', async () => {
    const { app, orders, locks } = await start(100);
    const lost = recordEvents(locks, 'lost');
    const buying = rejection(orders.buyWithNested('7'));
    await orders.entered.promise;

    await app.close();
    // Without the release, the lease would last another minute.
    expect(await fixture.lockedKeys()).toEqual([]);
    expect(orders.signal.reason).toBeInstanceOf(LockLostError);
    expect(orders.signal.reason).toMatchObject({ reason: 'shutdown', key: 'order:7' });
    expect(lost).toMatchObject([{ key: 'order:7', reason: 'shutdown' }]);

    orders.leave.resolve();
    expect(await buying).toBeInstanceOf(LockLostError);
  });

  test('rejects calls with LockShutdownError after close(), and ignores a second close()', async () => {
    const { app, orders, locks } = await start();
    await app.close();
    await locks.close();
    expect(await rejection(orders.pay('7'))).toBeInstanceOf(LockShutdownError);
    expect(await rejection(locks.run('x', () => 1))).toBeInstanceOf(LockShutdownError);
    expect(await fixture.lockedKeys()).toEqual([]);
  });

  for (const platform of PLATFORMS) {
    test(`lets a running handler take its nested locks and respond on ${platform}`, async () => {
      const server = await fixture.server({
        providers: [Orders],
        controllers: [OrderController],
        platform,
        lock: { shutdown: { drain: '30s' } },
      });
      const orders = server.app.get(Orders);
      const response = server.get('/orders/7');
      await orders.entered.promise;
      const closing = server.app.close();
      await shuttingDown(server.locks);
      orders.leave.resolve();
      expect(await response).toMatchObject({ status: 200, text: '7 paid 7 shipped' });
      await closing;
      await fixture.expectNothingLocked();
    });
  }
});

describeWithRedisServer('Closing an application with locks', () => {
  const fixture = NestFixture.use();

  test('closes only our own connections, after the last lock is released', async () => {
    await using redis = await startRedis();
    const inspector = newRedis(redis.url);
    fixture.closeLater(() => inspector.disconnect());
    const connections = async (): Promise<number> =>
      String(await inspector.client('LIST'))
        .trim()
        .split('\n').length;
    await inspector.ping();
    expect(await connections()).toBe(1);

    const app = await fixture.module({
      providers: [Orders],
      lock: { connection: redis.url, shutdown: { drain: '30s' } },
    });
    const orders = app.get(Orders);
    const buying = orders.buy('7');
    await orders.entered.promise;
    expect(await connections()).toBeGreaterThan(1);

    const closing = app.close();
    await shuttingDown(locksOf(app));
    expect(await connections()).toBeGreaterThan(1);
    orders.leave.resolve();
    await Promise.all([buying, closing]);
    await waitFor(async () => (await connections()) === 1);
    expect(await inspector.keys('*{*')).toEqual([]);
  });
});

describeWithRedis('The warning about shutdown hooks', () => {
  const fixture = NestFixture.use();
  const environment = process.env['NODE_ENV'];
  const listeners = process.listeners('SIGTERM');

  beforeEach(() => {
    process.removeAllListeners('SIGTERM');
  });

  afterEach(() => {
    process.env['NODE_ENV'] = environment;
    process.removeAllListeners('SIGTERM');
    for (const listener of listeners) process.on('SIGTERM', listener);
  });

  async function warningsOfStart(nodeEnv: string | undefined, hooks: boolean): Promise<string[]> {
    if (nodeEnv === undefined) delete process.env['NODE_ENV'];
    else process.env['NODE_ENV'] = nodeEnv;
    @Module({ imports: [fixture.lockModule()] })
    class AppModule {}
    const app = await NestFactory.create(AppModule, { logger: fixture.logs });
    fixture.closeLater(() => app.close());
    if (hooks) app.enableShutdownHooks();
    await app.listen(0, '127.0.0.1');
    await setImmediate();
    return fixture.logs.of('warn').filter((line) => line.includes('SIGTERM'));
  }

  test.each(['production', 'development', undefined])(
    'is logged once with the remedy if hooks are off and NODE_ENV is %s',
    async (nodeEnv) => {
      const warnings = await warningsOfStart(nodeEnv, false);
      expect(warnings).toHaveLength(1);
      expect(warnings[0]).toContain('app.enableShutdownHooks()');
    },
  );

  test('has another remedy in a worker thread, which gets no signals', async () => {
    const worker = new Worker(new URL('../support/app-in-worker.mjs', import.meta.url), { env: {} });
    fixture.closeLater(async () => worker.terminate());
    const [warning] = (await once(worker, 'message')) as [string];
    expect(warning).toMatch(/^\[SHUTDOWN_HOOKS_OFF] .* worker thread .* app\.close\(\)/);
    expect(warning).not.toContain('enableShutdownHooks');
  });

  test('is not logged if hooks are on', async () => {
    expect(await warningsOfStart('production', true)).toEqual([]);
  });

  test('is not logged if an application without a server enables hooks right after its bootstrap', async () => {
    process.env['NODE_ENV'] = 'production';
    @Module({ imports: [fixture.lockModule()] })
    class AppModule {}
    const app = await NestFactory.createApplicationContext(AppModule, { logger: fixture.logs });
    fixture.closeLater(() => app.close());
    app.enableShutdownHooks();
    await setImmediate();
    expect(fixture.logs.of('warn').filter((line) => line.includes('SIGTERM'))).toEqual([]);
  });

  test('is not logged in tests', async () => {
    expect(await warningsOfStart('test', false)).toEqual([]);
  });
});
