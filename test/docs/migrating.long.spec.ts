import { beforeAll, describe, expect, test } from '@jest/globals';
import { Injectable, type Type } from '@nestjs/common';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { CronTime } from 'cron';
import { Redis } from 'ioredis';
import { CronLocked, LockArgumentError, type LockClient } from 'nestjs-redis-lock';
import { Mutex } from 'redis-semaphore';
import Redlock from 'redlock';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { describeWithRedis, describeWithRedisServer } from '../support/servers/redis.js';
import { codeBlocks } from './markdown.js';
import { readPage } from './pages.js';
import { compile, temporaryFolder } from './run.js';

type Work = () => Promise<unknown>;
type Stage = 'old' | 'both' | 'new';

interface Job {
  send(): Promise<void>;
}

/** What the code blocks of the page export. */
interface Recipes {
  Reports: Type<Job>;
  withRedlock(redlock: Redlock, locks: LockClient, key: string, work: Work): Promise<unknown>;
  withMutex(mutex: Mutex, locks: LockClient, key: string, work: Work): Promise<unknown>;
  atMostHourly(locks: LockClient, key: string, work: Work): Promise<unknown>;
}

const PAGE = 'docs/migrating.md';
const KEY = 'order:7';
/** The stages that run side by side during the two deployments. */
const NEIGHBOURS: [Stage, Stage][] = [
  ['old', 'both'],
  ['both', 'old'],
  ['both', 'both'],
  ['both', 'new'],
  ['new', 'both'],
];
const done: Work = async () => 'done';

let recipes: Recipes;

beforeAll(async () => {
  await using folder = await temporaryFolder();
  const blocks = codeBlocks(PAGE, readPage(PAGE)).filter(({ language, prelude }) => language === 'ts' && !prelude);
  recipes = await import(await folder.write('recipes.js', blocks.map(({ code }) => compile(code)).join('\n')));
});

describeWithRedisServer('The migration guide', () => {
  const fixture = LockFixture.use();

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

    test('without the recipe, a new node and an old node run concurrently', async () => {
      expect(await runOn('old', () => runOn('new', done))).toBe('done');
    });

    test.each(NEIGHBOURS)(
      'a node at stage "%s" excludes one at stage "%s" until it has finished',
      async (holder, other) => {
        const refusal = await runOn(holder, () => runOn(other, done).catch(String));
        expect(refusal).toMatch(/LockBusyError|ExecutionError|Acquire mutex .* timeout/);
        expect(await runOn(other, done)).toBe('done');
      },
    );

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

@Injectable()
class OldReports implements Job {
  constructor(private readonly redis: Redis) {}

  @Cron('0 2 * * *')
  async nightly(): Promise<void> {
    if (await this.redis.set('report', '1', 'EX', 60, 'NX')) await this.send();
  }

  async send(): Promise<void> {}
}

@Injectable()
class NewReports implements Job {
  @Cron('0 2 * * *')
  @CronLocked('report')
  async nightly(): Promise<void> {
    await this.send();
  }

  async send(): Promise<void> {}
}

describeWithRedis("The migration guide's scheduled job", () => {
  const fixture = NestFixture.use();

  /** Fires one tick on a node of each stage, each after the last has finished. Returns the stages that did the work. */
  async function fireInTurn(...stages: Stage[]): Promise<Stage[]> {
    const redis = fixture.redis.duplicate({ keyPrefix: `${fixture.prefix}:old:` });
    fixture.closeLater(() => redis.disconnect());
    const ran: Stage[] = [];
    // A daily tick that has just passed, so that no timer fires during the test.
    const tick = new Date(Date.now() - 1_000);
    const schedule = `${tick.getUTCSeconds()} ${tick.getUTCMinutes()} ${tick.getUTCHours()} * * *`;
    for (const stage of stages) {
      const Reports = { old: OldReports, both: recipes.Reports, new: NewReports }[stage];
      const providers = [Reports, { provide: Redis, useValue: redis }];
      const app = await fixture.module({ imports: [ScheduleModule.forRoot()], providers });
      app.get<Job>(Reports).send = async (): Promise<void> => void ran.push(stage);
      for (const job of app.get(SchedulerRegistry).getCronJobs().values()) {
        job.setTime(new CronTime(schedule, 'UTC'));
        job.waitForCompletion = true;
        job.lastExecution = new Date();
        await job.fireOnTick();
      }
    }
    expect(fixture.logs.of('error')).toEqual([]);
    return ran;
  }

  test('without the recipe, runs on an old and on a new node', async () => {
    expect(await fireInTurn('old', 'new')).toEqual(['old', 'new']);
  });

  test.each(NEIGHBOURS)('runs once if a node at stage "%s" fires before one at stage "%s"', async (first, second) => {
    expect(await fireInTurn(first, second)).toEqual([first]);
  });
});
