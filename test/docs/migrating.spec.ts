import { beforeAll, describe, expect, test } from '@jest/globals';
import { LockArgumentError, type LockClient } from 'nestjs-redis-lock';
import { Mutex } from 'redis-semaphore';
import Redlock from 'redlock';
import { LockFixture } from '../support/lock-fixture.js';
import { describeWithRedisServer } from '../support/redis.js';
import { codeBlocks } from './markdown.js';
import { readPage } from './pages.js';
import { compile, temporaryFolder } from './run.js';

type Work = () => Promise<unknown>;
type Stage = 'old' | 'both' | 'new';

/** What the code blocks of the page export. */
interface Recipes {
  withRedlock(redlock: Redlock, locks: LockClient, key: string, work: Work): Promise<unknown>;
  withMutex(mutex: Mutex, locks: LockClient, key: string, work: Work): Promise<unknown>;
  atMostHourly(locks: LockClient, key: string, work: Work): Promise<unknown>;
}

const PAGE = 'docs/migrating.md';
const KEY = 'order:7';
const done: Work = async () => 'done';

describeWithRedisServer('The migration guide', () => {
  const fixture = LockFixture.use();
  let recipes: Recipes;

  beforeAll(async () => {
    await using folder = await temporaryFolder();
    const blocks = codeBlocks(PAGE, readPage(PAGE)).filter(({ language }) => language === 'ts');
    recipes = await import(await folder.write('recipes.js', blocks.map(({ code }) => compile(code)).join('\n')));
  });

  describe.each(['redlock', 'redis-semaphore'])('from %s', (library) => {
    /** One attempt, on a node with its own connections. */
    async function runOn(stage: Stage, work: Work): Promise<unknown> {
      const locks = fixture.client({ wait: 0 });
      if (stage === 'new') return locks.run(KEY, work);
      const redis = fixture.userClient({});
      if (library === 'redlock') {
        const redlock = new Redlock([redis], { retryCount: 0 });
        return stage === 'both' ? recipes.withRedlock(redlock, locks, KEY, work) : redlock.using([KEY], 30_000, work);
      }
      const mutex = new Mutex(redis, KEY, { acquireAttemptsLimit: 1 });
      if (stage === 'both') return recipes.withMutex(mutex, locks, KEY, work);
      await mutex.acquire();
      try {
        return await work();
      } finally {
        await mutex.release();
      }
    }

    test('without the recipe, a new node runs beside an old one', async () => {
      expect(await runOn('old', () => runOn('new', done))).toBe('done');
    });

    test.each<[Stage, Stage]>([
      ['old', 'both'],
      ['both', 'old'],
      ['both', 'both'],
      ['both', 'new'],
      ['new', 'both'],
    ])('a node at stage "%s" excludes one at stage "%s" until it has finished', async (holder, other) => {
      const refusal = await runOn(holder, () => runOn(other, done).catch(String));
      expect(refusal).toMatch(/LockBusyError|ExecutionError|Acquire mutex .* timeout/);
      expect(await runOn(other, done)).toBe('done');
    });

    test('work that throws releases both locks', async () => {
      await expect(runOn('both', () => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
      expect(await runOn('both', done)).toBe('done');
    });
  });

  test("the cooldown outlives its client, as redlock's lease does, but a fixed lease doesn't", async () => {
    const redlock = new Redlock([fixture.userClient({})]);
    await redlock.acquire(['theirs'], 3_600_000);
    await redlock.quit();
    const locks = fixture.client({ shutdown: { drain: 0 } });
    expect(await recipes.atMostHourly(locks, 'cooldown', done)).toMatchObject({ ran: true });
    await locks.acquire('fixed', { ttl: '1h', renew: false });
    await locks.close();

    const redis = fixture.userClient({});
    expect(await redis.pttl('theirs')).toBeGreaterThan(3_000_000);
    expect(await redis.pttl(fixture.redisKey('cooldown'))).toBeGreaterThan(3_000_000);
    expect(await redis.exists(fixture.redisKey('fixed'))).toBe(0);
  });

  test("redis-semaphore's tryAcquire waits, and ours doesn't", async () => {
    const redis = fixture.userClient({});
    const [first, second] = [new Mutex(redis, KEY), new Mutex(redis, KEY)];
    await first.acquire();
    // On one connection, the first attempt comes before the release.
    const trying = second.tryAcquire();
    await first.release();
    expect(await trying).toBe(true);
    await second.release();

    await fixture
      .client()
      .run(KEY, async () => expect(await fixture.client({ wait: Infinity }).tryAcquire(KEY)).toBeNull());
  });

  test("a semaphore's permit can't be joined", async () => {
    await using permit = await fixture.client().semaphore('uploads', { permits: 2 }).acquire();
    await expect(async () => fixture.client().join(permit.serialize())).rejects.toThrow(LockArgumentError);
  });
});
