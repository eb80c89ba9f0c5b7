import { afterAll, beforeAll, expect } from '@jest/globals';
import type { Redis } from 'ioredis';
import type { LockClient, LockClientOptions } from 'nestjs-redis-lock';
import { Warnings } from '../../../libs/redis-lock/src/shared/warnings.js';
import { RedlockLockStore } from '../../../libs/redis-lock/src/store/redlock/redlock.store.js';
import { startRedis, type RedisServer } from '../../../testkit/servers/index.ts';
import { ClientFixture } from '../../support/fixtures/client-fixture.js';
import { newRedis, LONG_COMMAND_TIMEOUT } from '../../support/servers/redis.js';
import { leftOf, waitFor } from '../../support/time/wait-for.js';

/** Private Redis servers for the tests of one `describe`, with clients and stores that are closed after each test. */
export class RedlockServers extends ClientFixture {
  servers: RedisServer[] = [];
  redis: Redis[] = [];

  private constructor() {
    // The servers get more time to reply than by default.
    super(() => ({ nodes: this.urls, nodeTimeout: '1s', commandTimeout: LONG_COMMAND_TIMEOUT }));
  }

  static use(count = 5): RedlockServers {
    const all = new RedlockServers();
    beforeAll(async () => {
      all.servers = await Promise.all(Array.from({ length: count }, async () => startRedis()));
      all.redis = all.servers.map(({ url }) => newRedis(url));
      for (const redis of all.redis) redis.on('error', () => {});
    });
    afterAll(async () => {
      for (const redis of all.redis) redis.disconnect();
      await Promise.all(all.servers.map(async (server) => server.stop()));
    });
    return all;
  }

  get urls(): string[] {
    return this.servers.map(({ url }) => url);
  }

  /** A client that is connected to all servers. */
  async connectedClient(options: Partial<LockClientOptions> = {}): Promise<LockClient> {
    const client = this.client(options);
    const areConnected = async (): Promise<boolean> => {
      const lock = await client.acquire('connected', { wait: 0 }).catch(() => undefined);
      await waitFor(() => !lock || lock.nodes === this.servers.length, { timeoutMs: 500 }).catch(() => undefined);
      const nodes = lock?.nodes;
      await lock?.release();
      return nodes === this.servers.length;
    };
    await waitFor(areConnected);
    return client;
  }

  async store({ nodeTimeoutMs = 1_000, fencing = true, nodes = this.urls } = {}): Promise<RedlockLockStore> {
    const warnings = new Warnings({ warn: (message: string) => this.warnings.push(message) });
    const { prefix } = this;
    const store = new RedlockLockStore({ nodes, prefix, nodeTimeoutMs, commandTimeoutMs: 1_000, fencing, warnings });
    this.closeLater(async () => store.close());
    const areConnected = async (): Promise<boolean> => {
      const hold = { key: 'connected', member: 'm#0' };
      const reply = await store.acquire({ ...hold, leaseMs: 5_000, withinMs: 1_000 }).catch(() => undefined);
      const nodesOf = (): number | undefined => (reply?.status === 'acquired' ? reply.nodes?.() : 0);
      await waitFor(() => nodesOf() === 0 || nodesOf() === nodes.length, { timeoutMs: 500 }).catch(() => undefined);
      await store.release({ ...hold, minHoldMs: 0 }).catch(() => undefined);
      return nodesOf() === nodes.length;
    };
    await waitFor(areConnected);
    return store;
  }

  get fence(): string {
    return `${this.prefix}:fence`;
  }

  /** The holds of a key on each server. */
  async holds(key: string): Promise<string[][]> {
    return Promise.all(this.redis.map(async (redis) => redis.hkeys(this.redisKey(key))));
  }

  /** This test's keys on all servers, except the token counters. */
  async left(): Promise<string[]> {
    const names = await Promise.all(this.redis.map(async (redis) => redis.keys(`${this.prefix}*`)));
    return names.flat().filter((name) => name !== this.fence);
  }

  async expectNothingLeft(): Promise<void> {
    expect(await leftOf(async () => this.left(), { timeoutMs: 3_000 })).toEqual([]);
  }

  override async clear(): Promise<void> {
    for (const server of this.servers) server.resume();
    await super.clear();
  }
}
