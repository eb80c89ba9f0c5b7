import { once } from 'node:events';
import { describe, expect, jest, test } from '@jest/globals';
import { BullModule, OnWorkerEvent, Processor, WorkerHost } from '@nestjs/bullmq';
import { Controller, Get, Injectable } from '@nestjs/common';
import { MessagePattern } from '@nestjs/microservices';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { Queue, type Job } from 'bullmq';
import { getLockServiceToken, Locked, LockShutdownError, RedisLockModule, type LockService } from 'nestjs-redis-lock';
import { outcomeOf } from '../../support/fixtures/memory-fixture.js';
import { recordEvents, rejection } from '../../support/assertions/outcomes.js';
import {
  describeWithRedis,
  LONG_COMMAND_TIMEOUT,
  redisOptions,
  sharedRedisUrl,
  uniquePrefix,
} from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { microservice } from '../entry-points/microservice.js';
import { gateway } from '../entry-points/sockets.js';
import { locksOf, NestFixture, shuttingDown } from '../support/nest-fixture.js';

/** Longer than a test may take, so a needless wait fails it. */
const lock = { shutdown: { drain: '1h' } } as const;

/** Charges a card without a lock, and then books under one. */
@Injectable()
class Payments {
  readonly charged = deferred();
  readonly goOn = deferred();
  readonly booked = deferred<string>();

  async pay() {
    this.charged.resolve();
    await this.goOn.promise;
    const booking = this.book();
    this.booked.resolve(booking.catch(String));
    return booking;
  }

  @Locked('booking', { wait: Infinity })
  async book() {
    return 'booked';
  }
}

@Controller()
class PayController {
  constructor(private readonly payments: Payments) {}

  @Get()
  @MessagePattern('pay')
  async pay() {
    return this.payments.pay();
  }
}

@WebSocketGateway()
class PayGateway {
  constructor(private readonly payments: Payments) {}

  @SubscribeMessage('pay')
  async pay() {
    await this.payments.pay();
  }
}

/** Lets the payment continue once the servers have closed. */
@Injectable()
class Finisher {
  constructor(private readonly payments: Payments) {}

  async onApplicationShutdown() {
    this.payments.goOn.resolve();
    await this.payments.booked.promise;
  }
}

describeWithRedis('During the shutdown', () => {
  const fixture = NestFixture.use();
  const hooks = (useValue: object) => [{ provide: 'hooks', useValue }];

  describe.each([
    ['Express', () => new ExpressAdapter()],
    ['Fastify', () => new FastifyAdapter()],
  ])('on %s', (_, adapter) => {
    const payWhileClosing = async () => {
      const parts = { imports: [fixture.lockModule()], controllers: [PayController], providers: [Payments] };
      const module = await Test.createTestingModule(parts).setLogger(fixture.logs).compile();
      const app = await module.createNestApplication(adapter()).init();
      await app.listen(0, '127.0.0.1');
      const response = fetch(await app.getUrl(), { headers: { connection: 'close' } });
      await app.get(Payments).charged.promise;
      const closing = app.close();
      await waitFor(() => !app.getHttpServer().listening);
      app.get(Payments).goOn.resolve();
      const { status } = await response;
      await closing;
      return status;
    };

    test('a request gets a free lock while its server closes, even with drain: 0', async () => {
      expect(await payWhileClosing()).toBe(200);
    });

    test('a request with wait: Infinity does not hang the exit', async () => {
      await fixture.lockElsewhere('booking');
      expect(await payWhileClosing()).toBe(503);
    });
  });

  test('the handler of a microservice gets its lock after the server has closed', async () => {
    const parts = { controllers: [PayController], providers: [Payments, Finisher] };
    const { app, client } = await microservice(fixture, 'TCP', parts);
    client.send('pay', {}).subscribe({ error: () => undefined });
    await app.get(Payments).charged.promise;
    await app.close();
    expect(await app.get(Payments).booked.promise).toBe('booked');
  });

  test('the handler of a gateway gets its lock after the server has closed', async () => {
    const { server, connect } = await gateway(fixture, 'ws', { providers: [PayGateway, Payments, Finisher] });
    (await connect()).send('pay', {});
    await server.app.get(Payments).charged.promise;
    await server.app.close();
    expect(await server.app.get(Payments).booked.promise).toBe('booked');
  });

  describe.each(['first', 'last'])('BullMQ, with the locks imported %s', (order) => {
    test.each<{ isGlobal?: boolean; name?: string }>([{}, { isGlobal: false }, { name: 'jobs' }])(
      '%j: no job fails',
      async (extras) => {
        const [slow, late] = [deferred(), deferred()];
        const started: number[] = [];

        @Processor('orders', { concurrency: 2 })
        class Orders extends WorkerHost {
          override async process({ data: id }: Job<number>) {
            if (id === 5) await late.promise;
            await this.settle(id);
          }

          @Locked('order:<id>', { instance: extras.name })
          async settle(id: number) {
            started.push(id);
            if (id === 0) await slow.promise;
          }
        }

        const options = { connection: redisOptions(), prefix: uniquePrefix() };
        const queue = new Queue('orders', options);
        fixture.closeLater(() => queue.close());
        const bull = [BullModule.forRoot(options), BullModule.registerQueue({ name: 'orders' })];
        const where = {
          connection: sharedRedisUrl(),
          prefix: fixture.prefix,
          commandTimeout: LONG_COMMAND_TIMEOUT,
        } as const;
        const ours = RedisLockModule.forRoot({ ...where, ...lock, ...extras });
        const imports = order === 'first' ? [ours, ...bull] : [...bull, ours];
        const app = await Test.createTestingModule({ imports, providers: [Orders] }).compile();
        await app.init();
        app.get(Orders).worker.once('closing', () => late.resolve());
        await queue.add('order', 0);
        await waitFor(() => started.includes(0));

        const closing = app.close();
        await shuttingDown(app.get<LockService>(getLockServiceToken(extras.name)));
        await queue.addBulk([1, 2, 3, 4, 5].map((data) => ({ name: 'order', data })));
        await waitFor(async () => (await queue.getWaitingCount()) === 0);
        slow.resolve();
        await closing;

        expect(await queue.getJobCounts('completed', 'failed')).toEqual({ completed: 6, failed: 0 });
        await fixture.expectNothingLocked();
      },
    );
  });

  test("an endless job that is aborted on the worker's closing event ends, and the other jobs stay queued", async () => {
    const started = deferred();

    @Processor('feeds')
    class Feeds extends WorkerHost {
      private readonly stop = new AbortController();

      @Locked('feed')
      override async process() {
        started.resolve();
        if (!this.stop.signal.aborted) await once(this.stop.signal, 'abort');
        this.stop.signal.throwIfAborted();
      }

      @OnWorkerEvent('closing')
      onClosing() {
        this.stop.abort();
      }
    }

    const options = { connection: redisOptions(), prefix: uniquePrefix() };
    const queue = new Queue('feeds', options);
    fixture.closeLater(() => queue.close());
    const imports = [fixture.lockModule(), BullModule.forRoot(options), BullModule.registerQueue({ name: 'feeds' })];
    const app = await Test.createTestingModule({ imports, providers: [Feeds] }).compile();
    await app.init();
    await queue.addBulk([1, 2, 3].map((data) => ({ name: 'feed', data })));
    await started.promise;
    await app.close();

    expect(await queue.getJobCounts('waiting', 'failed')).toMatchObject({ waiting: 2, failed: 1 });
    await fixture.expectNothingLocked();
  });

  test.each([
    ['running work', []],
    ['running and queued work', ['queued']],
  ])('onModuleDestroy of the root module runs after %s, but before later work', async (_, queued) => {
    const steps: string[] = [];
    const [started, running, later] = [deferred(), deferred(), deferred()];
    const providers = hooks({
      onModuleDestroy: () => {
        steps.push('destroy');
        later.resolve();
      },
      onApplicationShutdown: () => steps.push('shutdown'),
    });
    const app = await fixture.module({ providers, lock });
    const locks = locksOf(app);
    const step = async (key: string | string[], name: string, until?: Promise<void>) =>
      locks.run(key, async (held) => {
        started.resolve();
        await until;
        await held.extend();
        steps.push(name);
      });
    const work = [step('a', 'running', running.promise)];
    await started.promise;
    work.push(...queued.map(async (name) => step(['a', 'c'], name)));
    const closing = app.close();
    await shuttingDown(locks);
    work.push(step('b', 'later', later.promise));
    running.resolve();
    await Promise.all([...work, closing]);
    expect(steps).toEqual(['running', ...queued, 'destroy', 'later', 'shutdown']);
  });

  test('a handle that a provider releases in onModuleDestroy does not delay the shutdown', async () => {
    const app = await fixture.module({ providers: hooks({ onModuleDestroy: async () => handle.release() }), lock });
    const handle: Awaited<ReturnType<LockService['acquire']>> = await locksOf(app).acquire('worker-id');
    handle.run(() => undefined);
    await app.close();
    expect(await handle.release()).toBe('released');
  });

  test('an endless wait that a provider aborts in onModuleDestroy does not delay the shutdown', async () => {
    const stop = new AbortController();
    const app = await fixture.module({ providers: hooks({ onModuleDestroy: () => stop.abort() }), lock });
    await fixture.lockElsewhere('primary');
    const standby = rejection(locksOf(app).acquire('primary', { wait: Infinity, signal: stop.signal }));
    await app.close();
    expect(await standby).toMatchObject({ code: 'LOCK_ABORTED' });
  });

  test('a locked loop that onModuleDestroy stops has time for its last step', async () => {
    const stopped = deferred();
    const providers = hooks({ onModuleDestroy: () => void setTimeout(stopped.resolve, 4_000) });
    const app = await fixture.compile({ imports: [RedisLockModule.forRoot({ store: 'memory' })], providers });
    jest.useFakeTimers();
    try {
      const loop = locksOf(app).run('loop', async () => stopped.promise.then(() => 'done'));
      const outcome = outcomeOf(Promise.all([loop, app.close()]));
      await jest.advanceTimersByTimeAsync(11_000);
      expect(outcome).toEqual({ value: ['done', undefined] });
    } finally {
      jest.useRealTimers();
    }
  });

  test('ticks and elections stop first, but a hook may still call a task that has no schedule', async () => {
    const app = await fixture.module({ lock });
    const locks = locksOf(app);
    const skipped = recordEvents(locks, 'skipped');
    const revoked = deferred<string>();
    const election = locks.elect('feed', { onElected: () => undefined, onRevoked: revoked.resolve });
    await waitFor(() => election.isLeader);
    const handle = await locks.acquire('work');
    const closing = app.close();

    expect(await revoked.promise).toBe('shutdown');
    expect(() => locks.elect('other', { onElected: () => undefined })).toThrow(LockShutdownError);
    expect(await locks.guard('poll', () => 'ran', { every: '1s' })()).toBeUndefined();
    expect(skipped).toMatchObject([{ key: 'scheduler:poll', code: 'LOCK_SHUTDOWN' }]);
    expect(await locks.guard('flush', () => 'ran', { minHold: 0 })()).toBe('ran');
    await handle.release();
    await closing;
  });

  test('work that hangs in two instances delays the exit by one shutdown.drain, not two', async () => {
    const imports = [undefined, 'other'].map((name) => RedisLockModule.forRoot({ name, store: 'memory' }));
    const app = await fixture.compile({ imports });
    jest.useFakeTimers();
    try {
      const hung = deferred();
      const work = [undefined, 'other'].map(async (name) =>
        rejection(app.get<LockService>(getLockServiceToken(name)).run('a', async () => hung.promise)),
      );
      const closing = outcomeOf(app.close().then(() => 'closed'));
      await jest.advanceTimersByTimeAsync(9_900);
      expect(closing).toEqual({});
      await jest.advanceTimersByTimeAsync(200);
      expect(closing).toEqual({ value: 'closed' });
      hung.resolve();
      expect(await Promise.all(work)).toMatchObject([{ reason: 'shutdown' }, { reason: 'shutdown' }]);
    } finally {
      jest.useRealTimers();
    }
  });
});
