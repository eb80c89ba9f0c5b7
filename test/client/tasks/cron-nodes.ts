import { afterEach, beforeEach, jest } from '@jest/globals';
import { CronJob } from 'cron';
import {
  createLockClient,
  currentLock,
  currentTask,
  LockUnavailableError,
  MemoryLockStore,
  type GuardOptions,
  type LockClient,
  type LockClientOptions,
} from 'nestjs-redis-lock/core';
import { sleep, time } from '../../../libs/redis-lock/src/shared/time.js';
import { advanceUntilSettled } from '../../support/time/no-time.js';

export const [MINUTE, HOUR] = [60_000, 3_600_000];

/** The first tick of every test, which starts a minute earlier. */
export const TICK = Date.UTC(2026, 0, 5, 2);

/** A process with an hourly task named `export`. */
export interface CronNode {
  readonly locks: LockClient;
  readonly job: CronJob;
  readonly guarded: () => Promise<unknown>;
  /** `before` is called ahead of each command, with its name. */
  readonly link: { isDown: boolean; before?: (command: string) => void };
  stop(): Promise<void>;
}

interface NodeOptions extends GuardOptions {
  readonly defaults?: Pick<LockClientOptions, 'minHold' | 'warnings'>;
  readonly cronTime?: string | Date;
  readonly timeZone?: string;
  readonly work?: () => unknown;
}

/** Real cron jobs on one store in memory, under fake timers. */
export class CronNodes {
  store = new MemoryLockStore();
  runs: [tick: number | undefined, attempt: number][] = [];
  tokens: number[] = [];
  problems: { kind?: string; tick?: number }[] = [];
  warnings: string[] = [];
  private readonly clients: LockClient[] = [];
  private readonly nodes: CronNode[] = [];

  constructor() {
    const { pause } = time;
    beforeEach(() => {
      jest.useFakeTimers({ now: TICK - MINUTE });
      // The pause after a failed read of the record would take real time.
      Object.assign(time, { pause: sleep });
      Object.assign(this, { store: new MemoryLockStore(), runs: [], tokens: [], problems: [], warnings: [] });
    });
    afterEach(async () => {
      for (const node of this.nodes.splice(0)) await node.stop();
      for (const client of this.clients.splice(0)) await advanceUntilSettled(client.close());
      await this.store.close();
      time.pause = pause;
      jest.useRealTimers();
    });
  }

  /** A client without the task, as on the command line. */
  client(link: CronNode['link'] = { isDown: false }, defaults: NodeOptions['defaults'] = {}): LockClient {
    const locks = createLockClient({
      ...defaults,
      store: behind(link, () => this.store),
      shutdown: { drain: '1s' },
      logger: { warn: (message) => this.warnings.push(message) },
    });
    this.clients.push(locks);
    return locks;
  }

  start({ cronTime = '0 * * * *', timeZone = 'UTC', work, defaults, ...options }: NodeOptions): CronNode {
    const link: CronNode['link'] = { isDown: false };
    const locks = this.client(link, defaults);
    for (const kind of ['missed', 'abandoned', 'exhausted'] as const) {
      locks.events.on(kind, (event: object) => void this.problems.push({ kind, ...event }));
    }
    const run = (): unknown => {
      this.runs.push([currentTask().tick, currentTask().attempt]);
      this.tokens.push(currentLock().fencingToken);
      return work?.();
    };
    const guarded = locks.guard('export', run, { job: () => job, ...options });
    const job: CronJob = CronJob.from({
      cronTime,
      timeZone,
      onTick: () => void guarded().catch(() => undefined),
      start: true,
    });
    const stop = async (): Promise<void> => {
      await job.stop();
      await advanceUntilSettled(locks.close());
    };
    const node = { locks, job, guarded, link, stop };
    this.nodes.push(node);
    return node;
  }

  /** Lets time pass until this long after {@link TICK}. */
  async until(ms: number): Promise<void> {
    await jest.advanceTimersByTimeAsync(TICK + ms - Date.now());
  }

  async record(): Promise<Record<string, unknown>> {
    return JSON.parse((await this.store.answers.read('scheduler:export')) ?? 'null') as Record<string, unknown>;
  }
}

/** A store that fails while its link is down. */
export function behind<T extends object>(link: CronNode['link'], target: () => T): T {
  return new Proxy(target(), {
    get(_, name: string): unknown {
      const member: unknown = Reflect.get(target(), name);
      if (name === 'answers' && member) return behind(link, () => member);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        link.before?.(name);
        if (!link.isDown || name === 'grants') return member.apply(target(), args);
        const fail = async (): Promise<never> => Promise.reject(new LockUnavailableError('export', 'the link is down'));
        return name === 'renew' ? (args[0] as unknown[]).map(fail) : fail();
      };
    },
  });
}
