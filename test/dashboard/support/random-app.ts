import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock/core';
import { Reporter } from '../../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import type { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

/** The size of each semaphore. No key has a value in it, so each is its own template. */
export const SEMAPHORES: Readonly<Record<string, number>> = { uploads: 3, partner: 5, exports: 8 };
export const READ_WRITE = ['catalog', 'prices', 'rates'];
const PLAIN = ['order', 'stock', 'cart', 'invoice'];
export const KEYS = [...PLAIN, ...Object.keys(SEMAPHORES), ...READ_WRITE];
const TASKS = ['report', 'cleanup', 'digest'];

/** Short, so that many holds outlast their first lease. */
const TTL = '3s';
const TASK_EVERY_MS = 4_000;

type Request = readonly [keys: string | string[], options: LockOptions];

/** Processes that report to dashboards, and do random work of every kind. */
export class RandomApp {
  readonly live: LockClient[] = [];
  /** The processes that a deploy has replaced. */
  readonly gone: LockClient[] = [];
  /** The acquisitions of each process that have failed although the lock wasn't busy. */
  readonly failures = new Map<LockClient, { template: string; code: string }[]>();
  /** For each task, the call by which each process runs it. */
  private readonly tasks = new Map(TASKS.map((name) => [name, new Map<LockClient, () => Promise<unknown>>()]));

  constructor(
    private readonly fixture: VirtualFixture,
    private readonly random: () => number,
    processes: number,
    private readonly ttl: LockOptions['ttl'] = TTL,
  ) {
    for (let n = 0; n < processes; n++) this.start();
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  /** Makes calls that end by themselves, and ticks the tasks. */
  async work(ms: number): Promise<void> {
    const { fixture } = this;
    const end = fixture.now + ms;
    for (let tickAt = 0; fixture.now < end; await fixture.sleep(this.random() * 400)) {
      const [keys, options] = this.request();
      const [wait, workMs] = [this.pick([0, 300, 5_000]), this.pick([0, 0, 20, 500, 4_000])];
      const client = this.pick(this.live);
      const signal = this.random() < 0.1 ? AbortSignal.abort() : undefined;
      for (let n = this.pick([1, 1, 3]); n > 0; n--)
        client.run(keys, async () => fixture.sleep(workMs), { ...options, wait, signal }).catch(() => undefined);
      if (fixture.now < tickAt) continue;
      tickAt = fixture.now + TASK_EVERY_MS;
      for (const calls of this.tasks.values()) for (const call of calls.values()) call().catch(() => undefined);
    }
  }

  /** Replaces up to half of the processes, one by one, while the work goes on. */
  async deploy(): Promise<void> {
    for (let n = Math.ceil((this.random() * this.live.length) / 2); n > 0; n--) {
      const [old] = this.live.splice(0, 1) as [LockClient];
      for (const calls of this.tasks.values()) calls.delete(old);
      this.gone.push(old);
      this.start();
      await Promise.all([old.close(), this.work(500)]);
    }
  }

  /** Removes a task that no process calls any more. */
  async removeTask(): Promise<void> {
    const name = this.pick([...this.tasks.keys()]);
    this.tasks.delete(name);
    while (!(await this.pick(this.live).removeTask(name))) await this.fixture.sleep(500);
  }

  /** Leaves holders, cooldowns, hand-offs and waiters that last until the end of the test. */
  async pileUp(): Promise<void> {
    for (let round = 0; round < 25; round++) {
      const [keys, { minHold, ...options }] = this.request();
      const client = this.pick(this.live);
      const lasting: LockOptions = {
        ...options,
        wait: '1h',
        ...(minHold ? ({ minHold: '1h', ttl: '1h' } as const) : {}),
      };
      const mayShare = typeof keys === 'string' && PLAIN.includes(keys) && !minHold;
      const sharing = mayShare ? this.pick(['none', 'hand off', 'join']) : 'none';
      const use = async (lock: LockHandle): Promise<unknown> => {
        if (sharing === 'join') return this.pick(this.live).join(lock.serialize());
        if (sharing === 'hand off') lock.serialize({ keep: '1h' });
        return (minHold ?? sharing === 'hand off') && lock.release();
      };
      for (let n = this.pick(options.mode === 'read' ? [1, 4, 10] : [1, 1, 4]); n > 0; n--)
        client.acquire(keys, lasting).then(use, () => undefined);
      await this.fixture.sleep(20);
    }
  }

  private request(): Request {
    const semaphore = this.pick(Object.keys(SEMAPHORES));
    const permits = SEMAPHORES[semaphore] as number;
    return this.pick<Request>([
      [this.pick(PLAIN), {}],
      [this.pick(PLAIN), { fair: true }],
      [this.pick(PLAIN), { minHold: 700 }],
      [PLAIN.slice(this.pick([1, 2])), {}],
      [semaphore, { permits, take: this.pick([1, 1, 2]) }],
      [semaphore, { permits, take: this.pick([1, 1, 2]), minHold: 1_100 }],
      [semaphore, { permits, fair: true }],
      [this.pick(READ_WRITE), { mode: 'read' }],
      [this.pick(READ_WRITE), { mode: this.pick(['read', 'write'] as const) }],
    ]);
  }

  private start(): void {
    const client = this.fixture.client({ ttl: this.ttl });
    new Reporter(client as never);
    this.live.push(client);
    const failures = this.failures.getOrInsert(client, []);
    client.events.on('skipped', (skip) => void (skip.code === 'LOCK_UNAVAILABLE' && failures.push(skip)));
    client.events.on('refused', (refusal) => {
      if (!['LOCK_BUSY', 'LOCK_TIMEOUT'].includes(refusal.code) && KEYS.includes(refusal.key)) failures.push(refusal);
    });
    for (const [name, calls] of this.tasks) {
      const run = async (): Promise<void> => this.fixture.sleep(50);
      if (calls.size < 3) calls.set(client, client.guard(name, run, { every: TASK_EVERY_MS }));
    }
  }
}
