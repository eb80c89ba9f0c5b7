import { randomBytes } from 'node:crypto';
import { describe, test } from '@jest/globals';
import { Redis, type RedisOptions } from 'ioredis';
import {
  findFaketime,
  findMariadb,
  findPostgres,
  findPrometheus,
  findRedisServer,
  findValkeyServer,
} from '../../../testkit/servers/index.ts';

/** The Redis that all tests share; see `uniquePrefix`. A test that harms its server starts one of its own. */
export function sharedRedisUrl(): string {
  const url = process.env.TEST_REDIS_URL;
  if (!url) throw new Error('There is no shared Redis: put the tests in describeWithRedis()');
  return url;
}

type ServerOptions = Pick<RedisOptions, 'host' | 'port' | 'path' | 'family' | 'username' | 'password' | 'db'> & {
  tls?: object;
};

/** The shared Redis as connection options, with all that its URL says. */
export function redisOptions(): ServerOptions {
  const { options } = new Redis(sharedRedisUrl(), { lazyConnect: true });
  const { host, port, path, family, tls, username, password, db } = options;
  const all = { host, port, path, family, tls, username, password, db };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value));
}

/** A prefix that no other test uses. At the end of the run, every key that contains one is deleted. */
export function uniquePrefix(): string {
  return `${process.env.TEST_RUN_PREFIX}${randomBytes(5).toString('hex')}`;
}

/** The `commandTimeout` for tests that aren't about timeouts. A busy machine may stall a process for over a second. */
export const LONG_COMMAND_TIMEOUT = '10s';

/** A plain client, for inspecting and changing the data in Redis. The test must close it. */
export function newRedis(url = sharedRedisUrl(), options: RedisOptions = {}): Redis {
  // If the server has already exited, ioredis waits this long for the socket to close.
  return new Redis(url, { disconnectTimeout: 50, ...options });
}

/** Refuses what would disturb the shared Redis, which may be someone's own. */
export function needsPrivateServer(): never {
  throw new Error('This test needs a private Redis: declare it with testWithRedisServer');
}

/** A `describe` that says why its tests did not run. */
export function describeIf(here: boolean, missing: string) {
  return (title: string, tests: () => void): void => {
    if (here) describe(title, tests);
    else describe.skip(`${title} (did not run: no ${missing})`, tests);
  };
}

/** A `describe` whose tests use the shared Redis. */
export const describeWithRedis = describeIf(Boolean(process.env.TEST_REDIS_URL), 'redis-server and no REDIS_URL');

/** A `describe` whose tests start private Redis servers. */
export const describeWithRedisServer = describeIf(
  findRedisServer() !== undefined,
  process.env.TEST_SERVER ?? 'redis-server',
);

const withoutServer =
  (skip: (title: string, ...rest: never[]) => void) =>
  (title: string, ...rest: never[]): void =>
    skip(`${title} (did not run: no ${process.env.TEST_SERVER ?? 'redis-server'})`, ...rest);

/** A test inside {@link describeWithRedis} that stops, configures, monitors or proxies the server of its `LockFixture`. */
export const testWithRedisServer = findRedisServer()
  ? test
  : (Object.assign(withoutServer(test.skip), {
      each: (table: unknown[]) => withoutServer(test.skip.each(table)),
    }) as unknown as typeof test);

/** A `describe` whose tests use `emptyDatabase`, on MariaDB or MySQL. */
export const describeWithMariadb = describeIf(
  Boolean(process.env.DATABASE_URL || findMariadb()),
  'mariadbd and no DATABASE_URL',
);

/** A `describe` whose tests start a private MariaDB, or else a MySQL. */
export const describeWithMariadbServer = describeIf(findMariadb() !== undefined, 'mariadbd');

/** A `describe` whose tests start both a private Redis and a private MariaDB. */
export const describeWithServers = describeIf(Boolean(findRedisServer() && findMariadb()), 'redis-server and mariadbd');

/** A `describe` whose tests start a private PostgreSQL. */
export const describeWithPostgres = describeIf(findPostgres() !== undefined, 'postgres');

/** A `describe` whose tests start a private Prometheus, or run its `promtool`. */
export const describeWithPrometheus = describeIf(findPrometheus() !== undefined, 'prometheus');

/** A `describe` whose tests start private Valkey servers. */
export const describeWithValkey = describeIf(findValkeyServer() !== undefined, 'valkey-server');

/** A `describe` whose tests start private Redis servers with a wrong clock. */
export const describeWithFaketime = describeIf(
  findFaketime() !== undefined && Boolean(findRedisServer()?.endsWith('redis-server')),
  'libfaketime and redis-server',
);
