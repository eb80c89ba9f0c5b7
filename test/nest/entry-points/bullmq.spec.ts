import { expect, test } from '@jest/globals';
import { BullModule, getQueueToken, Processor, WorkerHost } from '@nestjs/bullmq';
import { QueueEvents, type Job, type Queue } from 'bullmq';
import { currentLock, Locked } from 'nestjs-redis-lock';
import { NestFixture } from '../support/nest-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, redisOptions, uniquePrefix } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

type OrderJob = Job<{ id: number }, string>;

@Processor('orders')
class OrdersProcessor extends WorkerHost {
  @Locked('order:<job.data.id>', { wait: 0 })
  override async process(job: OrderJob): Promise<string> {
    return `${job.data.id} under ${currentLock().key}`;
  }
}

describeWithRedis('A locked BullMQ processor', () => {
  const fixture = NestFixture.use();

  const start = async (name: string, processor: typeof OrdersProcessor, ours = 'first') => {
    // BullMQ gets its own prefix, so that its keys aren't mistaken for leaked locks.
    const options = { connection: redisOptions(), prefix: uniquePrefix() };
    const bull = [BullModule.forRoot(options), BullModule.registerQueue({ name })];
    const locks = fixture.lockModule();
    const app = await fixture.compile({
      imports: ours === 'first' ? [locks, ...bull] : [...bull, locks],
      providers: [processor],
    });
    const events = new QueueEvents(name, options);
    fixture.closeLater(() => events.close());
    await events.waitUntilReady();
    const queue = app.get<Queue<{ id: number }, string>>(getQueueToken(name));
    return { queue, events };
  };

  test.each(['first', 'last'])('runs a job under its lock when our module is imported %s', async (ours) => {
    const { queue, events } = await start('orders', OrdersProcessor, ours);
    const job = await queue.add('order', { id: 7 });
    expect(await job.waitUntilFinished(events)).toBe('7 under order:7');
    await fixture.expectNothingLocked();
  });

  test('fails a job whose lock is busy, which BullMQ retries while it has attempts left', async () => {
    const { queue, events } = await start('orders', OrdersProcessor);
    const elsewhere = await fixture.lockElsewhere('order:7');
    const once = await queue.add('order', { id: 7 });
    expect(await rejection(once.waitUntilFinished(events))).toMatchObject({
      message: expect.stringContaining('The lock is busy'),
    });
    expect((await queue.getJob(once.id ?? ''))?.stacktrace).toEqual([
      expect.stringContaining('Lock "order:7" is busy'),
    ]);
    const other = await queue.add('order', { id: 8 });
    expect(await other.waitUntilFinished(events)).toBe('8 under order:8');

    const job = await queue.add('order', { id: 7 }, { attempts: 1_000, backoff: { type: 'fixed', delay: 20 } });
    await waitFor(async () => ((await queue.getJob(job.id ?? ''))?.attemptsMade ?? 0) > 0);
    await elsewhere.release();
    expect(await job.waitUntilFinished(events)).toBe('7 under order:7');
    await fixture.expectNothingLocked();
  });
});
