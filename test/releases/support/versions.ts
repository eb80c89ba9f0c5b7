import { afterAll, afterEach, beforeAll, beforeEach, describe } from '@jest/globals';
import type { Redis } from 'ioredis';
import type * as Library from 'nestjs-redis-lock';
import { startRedis, type RedisServer } from '../../../testkit/servers/index.ts';
import { startCluster, startNodes } from '../../../testkit/topologies/index.ts';
import { newRedis, LONG_COMMAND_TIMEOUT } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { LIBRARY, today, type Checkout } from './checkout.js';
import { describeLastRelease } from './last-release.js';

const TOPOLOGIES = {
  'one Redis': async () => {
    const server = await startRedis();
    return { servers: [server], options: { connection: server.url } };
  },
  'a Cluster': async () => {
    const { nodes, seeds } = await startCluster({ replicasPerMaster: 0 });
    return { servers: nodes, options: { connection: { cluster: seeds } } };
  },
  Redlock: async () => {
    const servers = await startNodes(3);
    return { servers, options: { nodes: servers.map(({ url }) => url), nodeTimeout: '5s' as const } };
  },
};

/** One version of the library. Its fields are set before each test. */
export class Version {
  library!: typeof Library;
  locks!: Library.LockClient;
  options!: Library.LockClientOptions;
  /** Closed after each test. */
  readonly opened: { close(): Promise<void> }[] = [];

  constructor(readonly checkout: Checkout) {}

  /** Another client, as a further process of this version would have. */
  client(options: Library.LockClientOptions = {}): Library.LockClient {
    const client = this.library.createLockClient({ ...this.options, ...options });
    this.opened.push(client);
    return client;
  }
}

export interface Versions {
  readonly first: Version;
  readonly second: Version;
  /** A plain connection to each server. */
  readonly servers: readonly Redis[];
  /** Waits until so many callers are queued for a key, and listen for their grant. */
  readonly queued: (key: string, count?: number) => Promise<unknown>;
}

/** Runs tests for the last release beside today's build, once in each order, on private servers that start each test empty. */
export function describeBothWays(topology: keyof typeof TOPOLOGIES, tests: (versions: Versions) => void): void {
  let started: { servers: RedisServer[]; options: Library.LockClientOptions } | undefined;
  const servers: Redis[] = [];

  beforeAll(async () => {
    started = await TOPOLOGIES[topology]();
    servers.push(...started.servers.map(({ url }) => newRedis(url)));
  });

  afterAll(async () => {
    for (const redis of servers) redis.disconnect();
    for (const server of started?.servers ?? []) await server.stop();
  });

  describeLastRelease((release) => {
    const [old, now] = [new Version(release), new Version(today)];
    const queued = (key: string, count = 1): Promise<unknown> =>
      waitFor(
        async () => (await now.locks.inspect(key)).waiters.filter(({ listening }) => listening).length === count,
        { what: `${count} callers are queued for ${key}` },
      );

    beforeEach(async () => {
      for (const redis of servers) await redis.flushall();
      for (const version of [old, now]) {
        version.library = await version.checkout.import(LIBRARY);
        // No prefix: the default is part of every key.
        version.options = {
          ...started?.options,
          ttl: '2m',
          wait: '30s',
          commandTimeout: LONG_COMMAND_TIMEOUT,
          shutdown: { drain: 0 },
          logger: { warn: () => {} },
        };
        version.locks = version.client();
      }
    });

    afterEach(async () => {
      await Promise.all([old, now].flatMap(({ opened }) => opened.splice(0)).map((each) => each.close()));
    });

    describe('first, today second', () => tests({ first: old, second: now, servers, queued }));
    describe('second, today first', () => tests({ first: now, second: old, servers, queued }));
  });
}
