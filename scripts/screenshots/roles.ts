import { setTimeout as sleep } from 'node:timers/promises';
import { CronJob } from 'cron';
import type { LockService as Locks } from 'nestjs-redis-lock';

/** A key that one process holds forever while other callers wait for it. */
const STUCK = 'stock:4711';
/** How many callers on each web node wait for `STUCK`: about 50 across the three nodes. */
const IN_VAIN = 17;

const between = (least: number, most: number) => least + Math.floor(Math.random() * (most - least + 1));

const someTime = (least: number, most: number) => sleep(between(least, most));

/**
 * Starts callers that repeat `work` with random pauses. Some fail to acquire their lock, which the screenshots are
 * meant to show.
 */
function again(callers: number, breakMs: number, work: () => Promise<unknown>) {
  const loop = async () => {
    for (;;) {
      await someTime(breakMs / 2, 1.5 * breakMs);
      await work().catch(() => undefined);
    }
  };
  for (let caller = 0; caller < callers; caller++) void loop();
}

async function web(locks: Locks) {
  const carrier = locks.semaphore('carrier:labels', { permits: 5 });
  const catalogue = locks.readWrite('catalogue');
  const wait = '2s';
  again(6, 1_500, () => locks.run(`order:${between(10_400, 10_430)}:payment`, () => someTime(200, 1_500), { wait }));
  again(5, 300, () => locks.run(`stock:${between(4_700, 4_706)}`, () => someTime(10, 90), { wait: '300ms' }));
  again(4, 900, () => carrier.run(() => someTime(500, 2_000), { wait }));
  again(2, 2_000, () => catalogue.read.run(() => someTime(500, 3_000), { wait }));
  again(IN_VAIN, 100, () => locks.run(STUCK, () => sleep(1), { wait: between(10, 60) * 1_000 }));
}

async function worker(locks: Locks) {
  const catalogue = locks.readWrite('catalogue');
  again(1, 20_000, () => catalogue.write.run(() => someTime(500, 1_500), { wait: '10s' }));
  schedule(locks, 'send-invoices', '*/15 * * * * *', () => someTime(800, 2_500));
  schedule(locks, 'import-prices', '*/20 * * * * *', () => someTime(2_000, 6_000));
  schedule(locks, 'send-newsletter', '0 6 * * *', idle);
  schedule(locks, 'clean-carts', '*/30 * * * * *', async () => {
    await someTime(100, 900);
    throw new Error('The database is busy');
  });
}

async function stuck(locks: Locks) {
  await locks.acquire(STUCK);
  await locks.acquire('report:2026-11');
  await worker(locks);
  await locks.runTask('send-newsletter', { by: 'ann' });
  await locks.pauseTask('send-newsletter', { until: '8h', by: 'ann' });
}

function schedule(locks: Locks, name: string, cronTime: string, work: () => Promise<void>) {
  const job: CronJob = CronJob.from({
    cronTime,
    timeZone: 'UTC',
    onTick: locks.guard(name, work, { job: () => job }),
    errorHandler: () => undefined,
    start: true,
  });
}

async function crowd(locks: Locks) {
  await Promise.all(Array.from({ length: 1_000 }, (_, index) => locks.acquire(`order:${10_000 + index}:payment`)));
}

async function idle() {}

/** The workloads that a shop process can run until it's stopped. */
export const roles = { web, worker, stuck, crowd, idle };
