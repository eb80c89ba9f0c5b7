import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { startRedis, type RedisServer } from '../../../testkit/servers/index.ts';
import { WorkerPool } from '../../campaigns/history/worker-pool.js';
import { describeWithFaketime, describeWithRedisServer, newRedis, uniquePrefix } from '../../support/servers/redis.js';
import { leftOf, waitFor } from '../../support/time/wait-for.js';

const PROCESSES = 10;
const LEASES = [500, 900];
const FLAWLESS = { violations: [], failed: [], errors: '', neverLocked: false, left: [] };
/** After this long, every lease that a server had granted has expired. */
const LEASES_EXPIRED_MS = 2 * Math.max(...LEASES);

/** Independent servers, and processes that contend for locks on all of them. */
class Trial {
  private constructor(
    private readonly servers: readonly RedisServer[],
    private readonly counters: RedisServer,
    private readonly prefix: string,
    private readonly pool: WorkerPool,
  ) {}

  /** @param clockOffset the clock offset of the last server */
  static async start(count: number, clockOffset?: string): Promise<Trial> {
    const right = Array.from({ length: clockOffset ? count : count + 1 }, async () => startRedis());
    const wrong = clockOffset ? [startRedis({ clockOffset })] : [];
    const [counters, ...servers] = (await Promise.all([...right, ...wrong])) as [RedisServer, ...RedisServer[]];
    const options = { nodes: servers.map(({ url }) => url) };
    const prefix = uniquePrefix();
    const common = { servers: () => options, prefix, counterUrl: counters.url };
    const pool = new WorkerPool({ ...common, processes: PROCESSES, callers: 2, ttls: LEASES });
    return new Trial(servers, counters, prefix, pool);
  }

  /** Waits until every process has held a lock twice more. */
  async waitForProgress(): Promise<void> {
    await this.pool.progress(2, 50, this.pool.alive, 120_000);
  }

  /** Kills servers, and restarts them empty. */
  async replace(...numbers: number[]): Promise<void> {
    const replaced = numbers.flatMap((number) => this.servers[number] ?? []);
    await Promise.all(replaced.map(async (server) => server.kill()));
    await Promise.all([this.waitForProgress(), pause(LEASES_EXPIRED_MS)]);
    await Promise.all(replaced.map(async (server) => server.start()));
    await Promise.all(replaced.map(async (server) => untilConnected(server)));
    await this.waitForProgress();
  }

  /** Pauses a server for longer than every lease, after which it runs all commands that it received meanwhile. */
  async hang(number: number): Promise<void> {
    this.servers[number]?.pause();
    await Promise.all([this.waitForProgress(), pause(LEASES_EXPIRED_MS)]);
    this.servers[number]?.resume();
    await this.waitForProgress();
  }

  /** Ends the processes, and returns their outcome. */
  async finish(): Promise<object> {
    const outcome = await this.pool.finish();
    const left = await leftOf(async () => this.leftoverKeys());
    return { ...outcome, neverLocked: this.pool.longestGap() > 30_000, left };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.pool.kill();
    await Promise.all([this.counters, ...this.servers].map(async (server) => server.stop()));
  }

  /** The keys that remain on the servers, except the token counters. */
  private async leftoverKeys(): Promise<string[]> {
    const names = this.servers.map(async (server) =>
      withConnection(server, async (redis) => redis.keys(`${this.prefix}*`)),
    );
    return (await Promise.all(names)).flat().filter((name) => !name.endsWith(':fence'));
  }
}

async function withConnection<T>({ url }: RedisServer, use: (redis: Redis) => Promise<T>): Promise<T> {
  const redis = newRedis(url);
  return use(redis).finally(() => redis.disconnect());
}

/** Waits until every process is connected to a server. */
async function untilConnected(server: RedisServer): Promise<void> {
  await withConnection(server, async (redis) =>
    waitFor(async () => {
      const [, clients] = /connected_clients:(\d+)/.exec(await redis.info('clients')) ?? [];
      return Number(clients) > PROCESSES;
    }),
  );
}

describeWithRedisServer('Ten processes on three Redlock servers', () => {
  test('never overlap, get growing tokens and keep working while one server restarts empty and then another hangs', async () => {
    await using trial = await Trial.start(3);
    await trial.waitForProgress();
    await trial.replace(0);
    await trial.hang(1);
    expect(await trial.finish()).toEqual(FLAWLESS);
  }, 300_000);
});

describeWithFaketime('Ten processes on five Redlock servers, one with a wrong clock', () => {
  test('never overlap, get growing tokens and keep working while one server hangs and then two restart empty', async () => {
    await using trial = await Trial.start(5, '+30s');
    await trial.waitForProgress();
    await trial.hang(2);
    await trial.replace(3, 4);
    expect(await trial.finish()).toEqual(FLAWLESS);
  }, 300_000);
});
