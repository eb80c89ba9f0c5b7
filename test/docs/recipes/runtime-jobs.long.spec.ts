import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { SchedulerRegistry } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { currentLock, currentTask, LockLostError, type LockClient } from 'nestjs-redis-lock';
import { MemoryFixture } from '../../support/fixtures/memory-fixture.js';
import { advanceUntilSettled } from '../../support/time/no-time.js';
import { readPage } from '../pages.js';
import { importCode, importRecipe } from './recipe.js';

type Work = () => Promise<void>;
/** Runs an example on one node, and returns the callback that it gives its scheduler. */
type Example = (locks: LockClient, work: Work) => Promise<() => unknown>;

const TICK = new Date(2030, 0, 15, 2).getTime();

describe('A job that is created at runtime', () => {
  const fixture = MemoryFixture.use();
  const console = { error: jest.fn() };
  const node = (): LockClient => fixture.client({ store: fixture.store }).client;

  beforeEach(() => jest.setSystemTime(TICK - 1_000));
  afterEach(() => {
    console.error.mockClear();
    jest.restoreAllMocks();
  });

  /** Takes the callback out of the example's cron job. Today's cron would catch its errors, but older ones don't. */
  async function onTickOf(create: () => unknown): Promise<() => unknown> {
    const added = jest.spyOn(CronJob.prototype, 'addCallback').mockImplementation(() => {});
    await create();
    const [onTick, job] = [added.mock.lastCall?.[0] as () => unknown, added.mock.contexts.at(-1)];
    return () => onTick.call(job);
  }

  async function runComment(given: Record<string, unknown>): Promise<void> {
    const source = readPage('libs/redis-lock/src/client/lock-client.ts').replaceAll(/^ +\* /gm, '');
    const [, code = ''] = /```ts\n([^`]*locks\.guard\([^`]*)```/.exec(source) ?? [];
    const unused = { report: async () => {}, poll: async () => {}, setInterval: () => {} };
    await importCode(code, { CronJob, console, registry: new SchedulerRegistry(), ...unused, ...given });
  }

  const cronJobs: Record<string, Example> = {
    "the guide's cron job": async (locks, work) => {
      const recipe = await importRecipe<{ schedule(locks: LockClient, name: string, work: Work): CronJob }>(
        'docs/task-reference.md',
        'locks.guard',
        { given: { console } },
      );
      return onTickOf(() => recipe.schedule(locks, 'report', work));
    },
    "the comment's cron job": async (locks, report) => onTickOf(async () => runComment({ locks, report })),
  };

  const interval: Example = async (locks, poll) => {
    const setInterval = jest.fn<(callback: () => unknown) => void>();
    await runComment({ locks, poll, setInterval });
    return () => setInterval.mock.lastCall?.[0]();
  };

  async function fireAfter(ms: number, callback: () => unknown): Promise<void> {
    await jest.advanceTimersByTimeAsync(ms);
    await advanceUntilSettled(Promise.resolve(callback()));
  }

  describe.each(Object.entries({ ...cronJobs, "the comment's interval": interval }))('like %s', (_, start) => {
    test('logs the error of a run instead of rejecting', async () => {
      const error = new Error('The database is down');
      await fireAfter(1_000, await start(node(), async () => Promise.reject(error)));
      expect(console.error.mock.calls).toEqual([[error]]);
    });

    test('logs a lost lock instead of rejecting', async () => {
      const client = node();
      await fireAfter(1_000, await start(client, async () => void (await client.forceRelease(currentLock().key))));
      expect(console.error.mock.calls).toEqual([[expect.any(LockLostError)]]);
    });
  });

  test.each(Object.entries(cronJobs))('like %s knows its tick, and a late node skips it', async (_, start) => {
    const ticks: unknown[] = [];
    const work: Work = async () => void ticks.push(currentTask().tick);
    const [one, late] = [await start(node(), work), await start(node(), work)];
    await fireAfter(1_000, one);
    await fireAfter(5_000, late);
    expect(ticks).toEqual([TICK]);
  });
});
