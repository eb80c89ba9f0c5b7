import { afterAll, beforeAll, beforeEach, expect } from '@jest/globals';
import type { Redis, RedisOptions } from 'ioredis';
import type { LockClient, LockClientOptions } from 'nestjs-redis-lock';
import { EventEmitter } from 'node:events';
import { Monitor } from '../../libs/redis-lock/src/engine/observing/monitor.js';
import { LinkedList } from '../../libs/redis-lock/src/shared/linked-list.js';
import { Deadlines } from '../../libs/redis-lock/src/shared/deadlines.js';
import { Network } from '../../scripts/lib/network.mjs';
import { startRedis, type RedisServer } from '../../scripts/lib/servers.mjs';
import { ChildProcess } from './child-process.js';
import { ClientFixture } from './client-fixture.js';
import { CommandLog } from './command-log.js';
import { connected } from './connected.js';
import { newRedis, PATIENT } from './redis.js';
import { isTaskRecord } from './task-records.js';
import { waitFor } from './wait-for.js';
import { Warnings } from '../../libs/redis-lock/src/shared/warnings.js';

/** A private Redis for the tests of one `describe`, and clients of it. */
export class LockFixture extends ClientFixture {
  server!: RedisServer;
  /** A plain client of that Redis, to look at what is in it and to meddle with it. */
  redis!: Redis;

  protected constructor() {
    super(() => ({ connection: this.server.url, commandTimeout: PATIENT }));
    beforeAll(async () => {
      this.server = await startRedis();
      this.redis = newRedis(this.server.url);
    });
    beforeEach(async () => this.redis.flushall());
    afterAll(async () => {
      this.redis.disconnect();
      await this.server.stop();
    });
  }

  static use(): LockFixture {
    return new LockFixture();
  }

  /** A proxy in front of the private Redis, or of another server. */
  async proxy(port = this.server.port, laterPort = port): Promise<Network> {
    const proxy = await Network.to(port, laterPort);
    this.closeLater(() => proxy.close());
    return proxy;
  }

  /** A proxy, and a client behind it that is connected and has nothing under way. */
  async clientBehindProxy(
    options: Partial<LockClientOptions> = {},
    laterPort?: number,
  ): Promise<{ proxy: Network; client: LockClient }> {
    const proxy = await this.proxy(this.server.port, laterPort);
    const client = this.client({ connection: proxy.url, ...options });
    await connected(client);
    return { proxy, client };
  }

  /** A client of the user: closed after the test. */
  userClient(options: RedisOptions = {}, url = this.server.url): Redis {
    const redis = newRedis(url, options);
    redis.on('error', () => {});
    this.closeLater(() => redis.status === 'end' || redis.disconnect());
    return redis;
  }

  /** A process that runs a script; killed after the test if it still runs then. */
  process(script: URL, config: object, env?: NodeJS.ProcessEnv): ChildProcess {
    const process = ChildProcess.start(script, { url: this.server.url, prefix: this.prefix, ...config }, env);
    this.closeLater(() => process.kill('SIGKILL'));
    return process;
  }

  /** Writes down every command that the private Redis carries out from now on. */
  async commandLog(): Promise<CommandLog> {
    const log = await CommandLog.start(this.redis);
    this.closeLater(() => log.stop());
    return log;
  }

  /** Who holds a key, `<member>/<token>` each; empty when it is free. */
  async holds(key: string): Promise<string[]> {
    return (await this.fields(key)).filter((field) => field !== '@until');
  }

  /** Everything that stands in the hash of a lock: also that it is a grant that is not confirmed (`@until`). */
  async fields(key: string): Promise<string[]> {
    return this.redis.hkeys(this.redisKey(key));
  }

  async isFree(key: string): Promise<boolean> {
    return (await this.redis.exists(this.redisKey(key))) === 0;
  }

  /** What is left of a lease in Redis, in ms. */
  async lease(key: string): Promise<number> {
    return this.redis.pttl(this.redisKey(key));
  }

  /** The highest token that was given out stands there. */
  get fence(): string {
    return `${this.prefix}:fence`;
  }

  /** Everything of this test that is in Redis. */
  async redisKeys(): Promise<string[]> {
    return (await this.redis.keys(`${this.prefix}*`)).sort();
  }

  /** Makes somebody else the owner of a key, whoever holds it now: what a failover or a human can do. */
  async giveToSomebodyElse(key: string): Promise<Record<string, string>> {
    const theirs = { 'somebody-else#1/9000000000000000': '9000000000000' };
    await this.redis
      .multi()
      .del(this.redisKey(key))
      .hset(this.redisKey(key), theirs)
      .persist(this.redisKey(key))
      .exec();
    return theirs;
  }

  /** Waits until a lease was extended so many times: each time, what is left of it goes up. */
  async untilRenewed(key: string, times: number): Promise<void> {
    let last = await this.lease(key);
    for (let seen = 0; seen < times;) {
      last = await waitFor(
        async () => {
          const left = await this.lease(key);
          if (left > last) seen++;
          const wentUp = left > last;
          last = left;
          return wentUp && left;
        },
        { what: `the lease of ${key} was extended ${seen + 1} of ${times} times` },
      );
    }
  }

  /** Contract 5: nothing is left but the fence counter and the records of tasks, neither in Redis nor in the clients. */
  async expectNothingLeft(): Promise<void> {
    const left = async (): Promise<string[]> => [
      ...(await this.redisKeys()).filter((key) => key !== this.fence && !isTaskRecord(key)),
      ...this.clients.flatMap(keptBy),
    ];
    let last = await left();
    // What does not go away in time is shown by the expectation. A command that is on its way counts, by its time limit.
    await waitFor(async () => (last = await left()).length === 0).catch(() => undefined);
    expect(last).toEqual([]);
  }

  override async clear(): Promise<void> {
    this.server.resume();
    await super.clear();
  }
}

/**
 * What a client still keeps in its maps, sets and chains, wherever they are: the one look behind the public face, because
 * nothing public shows a leak. The store is somebody else's, and listeners of events belong to the test.
 */
function keptBy(client: LockClient): string[] {
  const collections: string[] = [];
  const seen = new Set<unknown>();
  const look = (value: unknown, path: string): void => {
    if (typeof value !== 'object' || value === null || seen.has(value) || value instanceof EventEmitter) return;
    seen.add(value);
    if ('acquire' in value && 'renew' in value) return;
    // Statistics stay, within their bounds (lock-counts.spec.ts).
    if (value instanceof Monitor) return;
    // So do the sites that have had their one warning (overlap-warnings.spec.ts).
    if (value instanceof Warnings) return;
    // Its timers end by themselves within a second (deadlines.spec.ts); what counts is whether anything waits for them.
    if (value instanceof Deadlines) look([...(Reflect.get(value, 'lists') as Map<number, object>).values()], path);
    else if (value instanceof Map || value instanceof Set || value instanceof LinkedList)
      collections.push(`${path}: ${value.size}`);
    else for (const [name, member] of Object.entries(value)) look(member, `${path}.${name}`);
  };
  look(Reflect.get(client, 'engine'), 'engine');
  // Local queues, holds, watched leases, callers, what is given back: if none is found, this looks in the wrong place.
  if (collections.length < 5) throw new Error(`Only ${collections.join(', ')} found`);
  return collections.filter((collection) => !collection.endsWith(': 0'));
}
