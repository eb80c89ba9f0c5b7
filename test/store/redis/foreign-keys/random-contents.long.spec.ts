import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { LockError, type LockClient } from 'nestjs-redis-lock/core';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { SEED } from '../../../support/assertions/seed.js';

/** Names and values that another application may use, including those that look most like ours. */
const TEXTS = [
  ['', 'name', 'page/12', 'GET/200', 'user#17', 'user#17/3', 'user#17!', 'a#1/17000000000000000', 'a/1700000000000000'],
  ['@until', '@holds', '@used', '@rest/1', '@handed/1', '/', '#', '*2', 'a#1/12*2', '{"a":1}', '!tooLarge', '\n'],
  ['0', '5', '-5', '1.5', '1e3', '0x10', 'nan', 'inf', ' 7 ', '1 2', '99999999999999999999'],
].flat();

/** The endings of the names beside a lock, and the counter that all locks share. */
const PLACES = ['', ':queue', ':members', ':answer', ':highest', 'fence'];

type Call = (client: LockClient, key: string, put: () => Promise<unknown>) => Promise<unknown>;

const now = { wait: 0, ttl: '1m' } as const;

/** Calls for a lock that finds the contents there. */
const ASKING: Readonly<Record<string, Call>> = {
  run: async (client, key, put) => (await put(), client.run(key, () => 'ran', now)),
  fair: async (client, key, put) => (await put(), client.run(key, () => 'ran', { ...now, fair: true })),
  minHold: async (client, key, put) => (await put(), client.run(key, () => 'ran', { ...now, minHold: 1 })),
  isLocked: async (client, key, put) => (await put(), client.isLocked(key)),
  idempotent: async (client, key, put) => (await put(), client.idempotent(key, () => 'ran', now)),
  semaphore: async (client, key, put) => (await put(), client.semaphore(key, { permits: 2 }).run(() => 'ran', now)),
  inspect: async (client, key, put) => (await put(), client.semaphore(key, { permits: 2 }).inspect()),
  read: async (client, key, put) => (await put(), client.readWrite(key).read.run(() => 'ran', now)),
  write: async (client, key, put) => (await put(), client.readWrite(key).write.run(() => 'ran', now)),
};

/** Calls that ignore the holder, or hold the lock when the foreign data is written. */
const OTHERS: Readonly<Record<string, Call>> = {
  fence: async (client, key, put) => (await put(), client.fence(key, 7)),
  release: async (client, key, put) => {
    const lock = await client.acquire(key, now);
    await put();
    return lock.release();
  },
  extend: async (client, key, put) => {
    const lock = await client.acquire(key, now);
    await put();
    try {
      await lock.extend();
    } finally {
      await lock.release();
    }
  },
  'release of a permit': async (client, key, put) => {
    const permit = await client.semaphore(key, { permits: 2 }).acquire(now);
    await put();
    return permit.release();
  },
};

const contents = fc.record({
  kind: fc.constantFrom('hash', 'zset', 'string', 'list'),
  names: fc.uniqueArray(fc.constantFrom(...TEXTS), { minLength: 1, maxLength: 3 }),
  value: fc.constantFrom(...TEXTS),
  expiresInMs: fc.constantFrom(undefined, 5_000, 3_600_000),
});

type Contents = typeof contents extends fc.Arbitrary<infer T> ? T : never;

describeWithRedisServer("Random data in a lock's keys", () => {
  const fixture = LockFixture.use();

  /** Adds to the key if its type matches, and otherwise replaces it. */
  async function put(key: string, { kind, names, value, expiresInMs }: Contents): Promise<void> {
    const { redis } = fixture;
    const write = async (): Promise<unknown> => {
      if (kind === 'hash') return redis.hset(key, Object.fromEntries(names.map((name) => [name, value])));
      if (kind === 'zset') return redis.zadd(key, ...names.flatMap((name, index) => [index, name]));
      return kind === 'list' ? redis.rpush(key, ...names) : redis.set(key, value);
    };
    await write().catch(async () => (await redis.del(key), write()));
    if (expiresInMs !== undefined) await redis.pexpire(key, expiresInMs);
  }

  /** Returns a call's unclear errors and wrong results. */
  async function problemsOf(name: string, call: Call, end: string, what: Contents, key: string): Promise<string[]> {
    const stored = end === 'fence' ? `${fixture.prefix}:fence` : fixture.redisKey(key) + end;
    let before: Buffer | undefined;
    const outcome = await call(client, key, async () => {
      await put(stored, what);
      before = await fixture.redis.dumpBuffer(stored);
    }).then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    );
    const mustBeTold = end === '' && name in ASKING;
    if ('value' in outcome) return mustBeTold ? [`${name}: ${JSON.stringify(outcome.value)}`] : [];
    const { error } = outcome;
    const isTouched = mustBeTold && !before?.equals(await fixture.redis.dumpBuffer(stored));
    if (isTouched) return [`${name} has written to it`];
    const isTold = String(error).includes('something else is stored');
    const isClear = error instanceof LockError && !/user_script|WRONGTYPE|\bERR\b/.test(error.details);
    return isClear && (isTold || !mustBeTold) ? [] : [`${name}: ${String(error)}`];
  }

  let client: LockClient;

  test('never causes a script error, and is never mistaken for a lock', async () => {
    client = fixture.client();
    let run = 0;
    const property = fc.property(fc.constantFrom(...PLACES), contents, async (end, what) => {
      run++;
      await fixture.redis.del(`${fixture.prefix}:fence`);
      const calls = Object.entries({ ...ASKING, ...OTHERS });
      const found = await Promise.all(
        calls.map(async ([name, call], index) => problemsOf(name, call, end, what, `${run}-${index}`)),
      );
      expect(found.flat()).toEqual([]);
    });
    await fc.assert(property, { seed: SEED, numRuns: 60 });
  });
});
