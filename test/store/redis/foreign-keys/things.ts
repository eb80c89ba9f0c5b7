import { isDeepStrictEqual } from 'node:util';
import type { Redis } from 'ioredis';
import { LockUnavailableError, type LockClient } from 'nestjs-redis-lock/core';
import { RedisLockStore } from '../../../../libs/redis-lock/src/store/redis/redis.store.js';
import { type LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection, timed } from '../../../support/assertions/outcomes.js';
import { waitFor } from '../../../support/time/wait-for.js';

/** What another application may store where this library expects a key of its own, by how an error describes it. */
export const FOREIGN_VALUES: readonly (readonly [
  what: string,
  put: (redis: Redis, key: string) => Promise<unknown>,
])[] = [
  ['a string without an expiry', async (redis, key) => redis.set(key, 'a text')],
  ['a string', async (redis, key) => redis.set(key, 'a text', 'EX', 3_600)],
  ['a list, a set or a stream without an expiry', async (redis, key) => redis.rpush(key, 'one', 'two')],
  ['a list, a set or a stream without an expiry', async (redis, key) => redis.sadd(key, 'one', 'two')],
  ['a list, a set or a stream without an expiry', async (redis, key) => redis.xadd(key, '*', 'name', 'Ada')],
  ['a hash without an expiry that contains "name"', async (redis, key) => redis.hset(key, { name: 'Ada', visits: 7 })],
  [
    'a hash that contains "name"',
    async (redis, key) => redis.multi().hset(key, { name: 'Ada', visits: 7 }).expire(key, 3_600).exec(),
  ],
  [
    'a sorted set without an expiry that contains "Ada"',
    async (redis, key) => redis.zadd(key, 3, 'Ada', Date.now() * 2, 'Grace'),
  ],
  [
    'a sorted set that contains "Ada"',
    async (redis, key) => redis.multi().zadd(key, 3, 'Ada', 5, 'Grace').expire(key, 3_600).exec(),
  ],
];

/** Asks a store without a client, which would renew and give back what it has. */
export async function withStore<T>(
  { server, prefix }: LockFixture,
  ask: (store: RedisLockStore) => Promise<T>,
): Promise<T> {
  const options = { connection: server.url, prefix, commandTimeoutMs: 10_000, warnings: { warn: () => {} } };
  const store = new RedisLockStore(options);
  try {
    return await ask(store);
  } finally {
    await store.close();
  }
}

export type Calls = Readonly<Record<string, (client: LockClient) => Promise<unknown>>>;

/** The calls on a plain lock `k`. Those that wait would do so for a minute. */
export const PLAIN: Calls = {
  acquire: async (client) => client.acquire('k', { wait: '1m' }),
  tryAcquire: async (client) => client.tryAcquire('k'),
  'several keys': async (client) => client.run(['a', 'k'], () => 'never', { wait: '1m' }),
};

/** The calls on locks with shares. */
export const SHARED: Calls = {
  semaphore: async (client) => client.semaphore('k', { permits: 2 }).acquire({ wait: '1m' }),
  'tryAcquire of a semaphore': async (client) => client.semaphore('k', { permits: 2 }).tryAcquire(),
  read: async (client) => client.readWrite('k').read.acquire({ wait: '1m' }),
  write: async (client) => client.readWrite('k').write.acquire({ wait: '1m' }),
};

/** Everything about a key that a command could change: what it has, and whether it ends by itself. */
export async function snapshot(redis: Redis, key: string): Promise<object> {
  const [content, left] = [await redis.dumpBuffer(key), await redis.pttl(key)];
  return { content, ends: left > 3_000_000 ? 'in an hour' : left };
}

/** Extracts the description of the foreign data, or returns the whole error. */
export function describedBy(error: unknown, key: string): string {
  const text = String(error);
  const isTold = error instanceof LockUnavailableError && !error.retryable;
  const [, what] =
    /something else is stored as (.*?); it may be a live lock, so delete it only(?!.*"prefix")/.exec(text) ?? [];
  return isTold && what?.startsWith(`"${key}" in Redis: `) ? what.slice(`"${key}" in Redis: `.length) : text;
}

/**
 * Returns the distinct descriptions that the calls' errors give of the data under a key. Anything unexpected adds an
 * entry: another outcome, a wait, a change to the key, or a leftover key.
 */
export async function describeFailures(
  fixture: LockFixture,
  key: string,
  calls: Calls,
  client = fixture.client(),
): Promise<string[]> {
  const { redis, prefix } = fixture;
  const others = async (): Promise<string[]> =>
    (await fixture.redisKeys()).filter((name) => name !== key && name !== `${prefix}:fence`);
  const [before, known] = [await snapshot(redis, key), await others()];
  const found = new Set<string>();
  for (const [name, call] of Object.entries(calls)) {
    const { result, ms } = await timed(async () => rejection(call(client)));
    found.add(describedBy(result, key));
    if (ms > 20_000) found.add(`${name} has waited`);
    if (!isDeepStrictEqual(await snapshot(redis, key), before)) found.add(`${name} has written`);
  }
  // What was given back is on its way.
  await waitFor(async () => (await others()).length <= known.length).catch(() => found.add('something is left'));
  return [...found];
}
