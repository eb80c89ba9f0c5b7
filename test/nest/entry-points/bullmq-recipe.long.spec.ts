import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { BullModule, getQueueToken, Processor } from '@nestjs/bullmq';
import type { Queue } from 'bullmq';
import { currentLock, Locked, type RedisLockModuleOptions } from 'nestjs-redis-lock';
import { describeWithRedis, describeWithRedisServer, redisOptions, uniquePrefix } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';
import { OrdersProcessor } from './bullmq-recipe.js';

@Processor('orders')
class NotWaiting extends OrdersProcessor {
  @Locked('order:<id>', { wait: 0 })
  override async settle(id: number): Promise<string> {
    return `order ${id} is settled`;
  }
}

@Processor('orders', { maxStartedAttempts: 1 })
class Limited extends OrdersProcessor {}

@Processor('orders')
class Throwing extends OrdersProcessor {
  override async settle(): Promise<string> {
    throw new Error('card declined');
  }
}

@Processor('orders')
class Losing extends OrdersProcessor {
  @Locked('order:7', { maxHold: '200ms' })
  override async settle(): Promise<string> {
    const { signal } = currentLock();
    if (!signal.aborted) await once(signal, 'abort');
    return 'too late';
  }
}

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');
const SETTLED = { returnvalue: 'order 7 is settled', attemptsMade: 1 };

describeWithRedis('The BullMQ recipe, with a job that has one attempt', () => {
  const fixture = NestFixture.use();

  const start = async (
    processor: typeof OrdersProcessor,
    lock: Partial<RedisLockModuleOptions> = {},
    connection = redisOptions(),
  ) => {
    const bull = BullModule.registerQueue({ name: 'orders', connection, prefix: uniquePrefix() });
    const app = await fixture.module({ lock, imports: [bull], providers: [processor] });
    const queue = app.get<Queue>(getQueueToken('orders'));
    return {
      locks: locksOf(app),
      add: () => queue.add('order', { id: 7 }, { attempts: 1 }),
      job: (state: 'delayed' | 'completed' | 'failed') => waitFor(async () => (await queue.getJobs(state))[0]),
    };
  };

  test('matches the code in the manual', () => {
    expect(read('../../../docs/queues.md')).toContain(read('bullmq-recipe.ts'));
  });

  test.each([
    ['is busy', NotWaiting],
    ['stays busy for the whole wait', OrdersProcessor],
  ])('delays the job if the lock %s', async (_, processor) => {
    const { add, job } = await start(processor);
    const elsewhere = await fixture.lockElsewhere('order:7');
    await add();
    expect((await job('delayed')).attemptsMade).toBe(0);
    await elsewhere.release();
    expect(await job('completed')).toMatchObject(SETTLED);
  });

  describeWithRedisServer('on a private Redis', () => {
    test("delays the job while the locks' Redis is down", async () => {
      const redis = await fixture.ownRedis();
      const { add, job } = await start(OrdersProcessor, { connection: redis.url, commandTimeout: '1s' });
      await redis.kill();
      await add();
      expect((await job('delayed')).attemptsMade).toBe(0);
      await redis.start();
      expect(await job('completed')).toMatchObject(SETTLED);
    });

    test("does not use up the job's attempt if the Redis for both the queue and the locks hangs", async () => {
      const redis = await fixture.ownRedis();
      let calls = 0;
      @Processor('orders')
      class Hanging extends OrdersProcessor {
        override async process(...args: Parameters<OrdersProcessor['process']>): Promise<string> {
          if (calls++ === 0) redis.pause();
          return super.process(...args);
        }
      }
      const lock = { connection: redis.url, commandTimeout: 1_000 };
      const { locks, add, job } = await start(Hanging, lock, { host: '127.0.0.1', port: redis.port });
      locks.events.on('refused', () => redis.resume());
      await add();
      expect(await job('completed')).toMatchObject(SETTLED);
      expect(calls).toBeGreaterThan(1);
    });
  });

  test('delays the job on a node that was drained', async () => {
    const { locks, add, job } = await start(OrdersProcessor);
    await locks.drain();
    await add();
    expect((await job('delayed')).attemptsMade).toBe(0);
  });

  test('gives up after maxStartedAttempts', async () => {
    const { add, job } = await start(Limited);
    await fixture.lockElsewhere('order:7');
    await add();
    expect((await job('failed')).failedReason).toContain('started more than');
  });

  test.each([
    ['throws', Throwing, 'card declined'],
    ['loses its lock', Losing, 'maxHold'],
  ])('fails the job if the work %s', async (_, processor, reason) => {
    const { add, job } = await start(processor);
    await add();
    expect(await job('failed')).toMatchObject({ attemptsMade: 1, failedReason: expect.stringContaining(reason) });
  });
});
