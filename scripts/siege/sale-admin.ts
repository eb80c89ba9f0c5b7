import { Queue, type JobsOptions } from 'bullmq';
import { Redis } from 'ioredis';
import type { Promised } from './crowd.ts';

/** The library's default lease. No lock in the app has a longer one. */
const LONGEST_LEASE_MS = 30_000;

const app = new URL('../../apps/flash-sale/dist/', import.meta.url);

/** Reads and changes the sale's data in Redis directly. */
export class SaleAdmin {
  #redis;
  #queue;
  #prefix;
  #repeated = 0;

  /** @param prefix of the app */
  constructor(redisUrl: string, prefix: string, defaultJobOptions: JobsOptions) {
    this.#prefix = prefix;
    this.#redis = new Redis(redisUrl, { retryStrategy: () => 100 });
    this.#redis.on('error', () => {}); // expected while Redis restarts
    this.#queue = new Queue('orders', { connection: this.#redis, prefix: `${prefix}:{sale}`, defaultJobOptions });
    this.#queue.on('error', () => {});
  }

  static async open(redisUrl: string, prefix: string) {
    const { defaultJobOptions } = await import(new URL('queued/orders.queue.js', app).href);
    return new SaleAdmin(redisUrl, prefix, defaultJobOptions);
  }

  /** Queues a duplicate job for each order. The original job may still be running. */
  async runAgain(orders: readonly Promised[]) {
    const jobs = orders.map(({ orderId: id, voucherId, userId }) => ({
      name: 'persist',
      data: { id, voucherId, userId },
      opts: { jobId: `${id}-again-${++this.#repeated}` },
    }));
    if (jobs.length > 0) await this.#queue.addBulk(jobs);
  }

  /** Puts the reservations into the outbox, as if the relay had crashed before it could take them out. */
  async moveAgain(orders: readonly Promised[]) {
    const members = orders.flatMap(({ orderId }) => [0, orderId]);
    if (members.length > 0) await this.#redis.zadd(`${this.#prefix}:{sale}:outbox`, ...members);
  }

  /** Reservations that are neither persisted nor refused, and jobs that are not done. */
  async unfinished() {
    const sale = `${this.#prefix}:{sale}`;
    const reserved = await this.#redis.zrange(`${sale}:reserved`, 0, -1);
    const outbox = await this.#redis.zrange(`${sale}:outbox`, 0, -1);
    const jobs = await this.#queue.getJobs(['wait', 'active', 'delayed', 'prioritized', 'failed']);
    return [
      ...reserved.map((id) => `${id} is reserved`),
      ...outbox.map((id) => `${id} is in the outbox`),
      ...jobs.map((job) => `job ${job.id}: ${job.failedReason ?? 'not done'}`),
    ];
  }

  /**
   * Lists locks with no expiry or too long a lease. That excludes the locks of killed nodes, which expire, and the
   * records of scheduled tasks, which Redis keeps for a while.
   */
  async stuckLocks() {
    const names = await this.#redis.keys(`${this.#prefix}:lock:{*`);
    const locks = names.filter((name) => !/{scheduler(-settings)?:[^:}]+(:|}:answer$)/.test(name));
    const leases = await Promise.all(locks.map((name) => this.#redis.pttl(name)));
    return locks.filter((_, index) => leases[index] === -1 || Number(leases[index]) > LONGEST_LEASE_MS);
  }

  async close() {
    await this.#queue.close();
    this.#redis.disconnect();
  }
}
