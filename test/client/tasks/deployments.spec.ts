import { describe, expect, jest, test } from '@jest/globals';
import { CronJob } from 'cron';
import type { GuardOptions, LockClient } from 'nestjs-redis-lock';
import { collectGarbage } from '../../support/assertions/collect-garbage.js';
import { advanceUntilSettled } from '../../support/time/no-time.js';
import { deferred } from '../../support/time/wait-for.js';
import { CronNodes, HOUR, MINUTE, TICK } from './cron-nodes.js';

const nodes = new CronNodes();
const ran = (): unknown[] => nodes.runs.map(([tick]) => tick);
const states = async (): Promise<string[]> => (await nodes.client().listTasks()).map(({ health }) => health.state);

/** A node with an interval. `starts` gets the minute of each run, counted from {@link TICK}. */
function interval(every: number, starts: number[] = [], options: GuardOptions = {}) {
  const locks = nodes.client();
  const guarded = locks.guard('export', () => starts.push((Date.now() - TICK) / MINUTE), { every, ...options });
  const timer = setInterval(() => void guarded(), every);
  const stop = async (): Promise<void> => {
    clearInterval(timer);
    await advanceUntilSettled(locks.close());
  };
  return { locks, guarded, timer, stop };
}

/** The distinct states that a monitor sees until this long after {@link TICK}. */
async function statesUntil(ms: number): Promise<string[]> {
  const [monitor, seen] = [nodes.client(), new Set<string>()];
  while (Date.now() < TICK + ms) {
    await jest.advanceTimersByTimeAsync(5_000);
    for (const { health } of await monitor.listTasks()) seen.add(health.state);
  }
  return [...seen];
}

describe('the cooldown of an earlier schedule', () => {
  /** Leaves a cooldown of 21.6 hours, a minute before {@link TICK}. */
  async function runDaily(): Promise<void> {
    const old = interval(24 * HOUR);
    await old.guarded();
    await old.stop();
  }

  test('is shortened to fit a shorter interval, which then runs once per period', async () => {
    await runDaily();
    const starts: number[] = [];
    interval(10 * MINUTE, starts);
    await nodes.until(0);
    interval(10 * MINUTE, starts);
    await nodes.until(40 * MINUTE);
    expect([starts.map(Math.round), nodes.warnings]).toEqual([[19, 29, 39], []]);
  });

  test.each<GuardOptions>([{}, { wait: '10s' }, { attempts: 2 }])(
    'ends at the first tick of a cron job with %j',
    async (options) => {
      await runDaily();
      nodes.start(options);
      nodes.start(options);
      await nodes.until(1_000);
      expect([ran(), nodes.warnings]).toEqual([[TICK], []]);
    },
  );

  test.each<[GuardOptions['minHold'], number[]]>([
    [undefined, [0, 5, 10]],
    ['5m', [0, 10]],
  ])('is shortened if minHold changes from a day to %s', async (minHold, minutes) => {
    const old = nodes.start({ cronTime: '*/5 * * * *', minHold: '24h' });
    await nodes.until(MINUTE);
    await old.stop();
    nodes.start({ cronTime: '*/5 * * * *', minHold });
    await nodes.until(11 * MINUTE);
    expect(ran()).toEqual(minutes.map((each) => TICK + each * MINUTE));
  });

  test('does not hold up a retry', async () => {
    const old = nodes.start({ minHold: '50m', attempts: 2, work: async () => Promise.reject(new Error('down')) });
    await nodes.until(MINUTE);
    await old.stop();
    nodes.start({ attempts: 2 });
    await nodes.until(2 * MINUTE);
    expect(nodes.runs).toEqual([
      [TICK, 1],
      [TICK, 2],
    ]);
  });

  test('still applies to a direct call, a task without a schedule and runTask', async () => {
    await runDaily();
    const { locks, guarded } = nodes.start({ cronTime: '30 * * * *' });
    await expect(guarded()).rejects.toThrow('did not run');
    await nodes.client().guard('export', () => undefined, { minHold: '1m' })();
    expect(await locks.runTask('export')).toEqual({ ran: false, reason: 'busy' });
    expect(await nodes.store.inspect('scheduler:export')).toMatchObject({ remainingMs: 21.6 * HOUR });
  });

  test("still spaces out the old nodes' interval runs while a new node only records its schedule", async () => {
    const starts: number[] = [];
    interval(10 * MINUTE, starts);
    await nodes.until(MINUTE);
    interval(10 * MINUTE, starts);
    await nodes.until(10 * MINUTE);
    nodes.start({ attempts: 2 });
    await nodes.until(20 * MINUTE);
    expect([starts, ran()]).toEqual([[9, 19], []]);
  });

  test('is not confused with the long lease of a run', async () => {
    const gate = deferred();
    const run = nodes.client().guard('export', async () => gate.promise.then(() => 'done'), { every: '24h' })();
    nodes.start({});
    await nodes.until(MINUTE);
    gate.resolve();
    expect([await run, ran()]).toEqual(['done', []]);
  });

  test('is reported once if the store cannot shorten it', async () => {
    await runDaily();
    const release = nodes.store.release.bind(nodes.store);
    nodes.store.release = async (command) => (command.token === 0 ? { status: 'lost' } : release(command));
    interval(MINUTE);
    await nodes.until(5 * MINUTE);
    expect(nodes.warnings).toEqual([expect.stringMatching(/TASK_SKIPPED.*"export".*can't shorten the cooldown/)]);
  });
});

describe('a rolling deployment to a less frequent schedule', () => {
  const RARE = { cronTime: '0 12 * * *' };

  describe.each(['before', 'after'])('whose last old node starts %s the new one', (order) => {
    test.each<[string, () => { stop(): Promise<void> }, () => unknown]>([
      ['cron to cron', () => nodes.start({ cronTime: '*/5 * * * *' }), () => nodes.start(RARE)],
      [
        'cron to cron with retries',
        () => nodes.start({ cronTime: '*/5 * * * *', attempts: 2 }),
        () => nodes.start({ ...RARE, attempts: 2 }),
      ],
      ['cron to interval', () => nodes.start({ cronTime: '*/5 * * * *' }), () => interval(24 * HOUR)],
      ['interval to cron', () => interval(2 * MINUTE), () => nodes.start(RARE)],
      ['interval to interval', () => interval(2 * MINUTE), () => interval(24 * HOUR)],
    ])('keeps the task healthy when switching from %s, even after a restart', async (_, startOld, startNew) => {
      if (order === 'after') startNew();
      await nodes.until(-30_000);
      const old = startOld();
      await nodes.until(MINUTE);
      if (order === 'before') startNew();
      await nodes.until(12 * MINUTE);
      await old.stop();
      expect(await statesUntil(25 * MINUTE)).toEqual(['ok']);
      startNew();
      expect([await statesUntil(28 * MINUTE), nodes.problems]).toEqual([['ok'], []]);
    });
  });

  test('keeps the task healthy if an old node finishes a long run and then stops', async () => {
    const gate = deferred();
    const old = nodes.start({ cronTime: '*/5 * * * *', work: async () => gate.promise });
    await nodes.until(MINUTE);
    nodes.start(RARE);
    await nodes.until(4 * MINUTE);
    gate.resolve();
    await nodes.until(4 * MINUTE + 1_000);
    await old.stop();
    expect(await statesUntil(10 * MINUTE)).toEqual(['ok']);
  });

  test('settles without repeated messages between nodes or further reads', async () => {
    const say = jest.spyOn(nodes.store.peers, 'say');
    const [old, { link }] = [nodes.start({ cronTime: '* * * * *' }), nodes.start(RARE)];
    await nodes.until(10 * MINUTE);
    await old.stop();
    await nodes.until(13 * MINUTE);
    link.before = jest.fn();
    await nodes.until(30 * MINUTE);
    expect(say).toHaveBeenCalledTimes(2);
    expect(link.before).not.toHaveBeenCalled();
  });

  test.each<GuardOptions>([{}, { attempts: 2 }])(
    'settles without further reads for one-off dates with %j',
    async (options) => {
      const all = [1, 3].map((minutes) => nodes.start({ cronTime: new Date(TICK + minutes * MINUTE), ...options }));
      await nodes.until(10 * MINUTE);
      const before = jest.fn<() => void>();
      for (const { link } of all) link.before = before;
      await nodes.until(20 * MINUTE);
      expect(before).toHaveBeenCalledTimes(0);
    },
  );

  test('reads every few seconds, and no more often, while an old node has a long run', async () => {
    const gate = deferred();
    nodes.start({ work: async () => gate.promise });
    await nodes.until(MINUTE);
    const { link } = nodes.start(RARE);
    await nodes.until(2 * MINUTE);
    let reads = 0;
    link.before = (command): void => void (reads += Number(command === 'read'));
    await nodes.until(3 * MINUTE);
    gate.resolve();
    // Of the record and the settings, after pauses with jitter.
    expect(reads).toBeLessThanOrEqual(2 * 25);
  });

  test('still shows the task as overdue if all nodes are down', async () => {
    const all = [nodes.start({ cronTime: '* * * * *' }), nodes.start({ cronTime: '10 * * * *' })];
    await nodes.until(2.5 * MINUTE);
    for (const node of all) await node.stop();
    await nodes.until(11 * MINUTE);
    expect(await states()).toEqual(['overdue']);
  });
});

test.each<[string, () => { stop(): Promise<void> }]>([
  ['an interval', () => interval(10 * MINUTE)],
  ['a cron job without these options', () => nodes.start({ cronTime: '*/20 * * * *' })],
])('a rollback from %s neither catches up nor misses the ticks in between', async (_, startOther) => {
  const options = { cronTime: '5,35 * * * *', catchUp: '1h' } as const;
  const first = nodes.start(options);
  await nodes.until(6 * MINUTE);
  await first.stop();
  const other = startOther();
  await nodes.until(70 * MINUTE);
  await other.stop();
  nodes.runs.length = 0;
  nodes.start(options);
  await nodes.until(96 * MINUTE);
  expect([ran(), nodes.problems]).toEqual([[TICK + 95 * MINUTE], []]);
});

test('a node whose job never started does not hide that the task is overdue', async () => {
  const node = nodes.start({});
  await nodes.until(-30_000);
  await node.stop();
  await nodes.start({ cronTime: '30 * * * *' }).job.stop();
  await nodes.until(MINUTE);
  expect(await states()).toEqual(['overdue']);
});

test('a retry that an interval has left to others does not hide that the task is overdue', async () => {
  const old = nodes.start({ attempts: 2, retryDelay: '10s', work: () => Promise.reject(new Error('no disk')) });
  await nodes.until(1_000);
  await old.stop();
  await nodes.until(15_000);
  const node = interval(10 * MINUTE);
  await advanceUntilSettled(node.guarded());
  await node.stop();
  await nodes.until(HOUR);
  expect(await states()).toEqual(['overdue']);
});

test('an interval whose minHold skips periods is not overdue', async () => {
  const starts: number[] = [];
  interval(MINUTE, starts, { minHold: '2.5m' });
  expect([await statesUntil(7 * MINUTE), starts]).toEqual([['ok'], [0, 3, 6]]);
});

test('a job for one date is garbage-collected once it has run', async () => {
  let runs = 0;
  const schedule = (): WeakRef<object> => {
    const work = (): void => void runs++;
    const onTick = nodes.client().guard('reminder', work, { job: () => job });
    const job: CronJob = CronJob.from({ cronTime: new Date(TICK), onTick, start: true });
    return new WeakRef(work);
  };
  const work = schedule();
  await nodes.until(5 * MINUTE);
  await collectGarbage();
  expect([runs, work.deref()]).toEqual([1, undefined]);
});

describe('a job that the application deletes', () => {
  /** Nothing but the library refers to the job or its task afterwards. */
  async function addAndDelete(locks: LockClient): Promise<WeakRef<object>> {
    const work = (): void => undefined;
    const onTick = locks.guard('export', work, { job: () => job });
    const job: CronJob = CronJob.from({ cronTime: '0 * * * *', timeZone: 'UTC', onTick, start: true });
    await nodes.until(-50_000);
    await job.stop();
    return new WeakRef(work);
  }

  test('is reported as stopped, and is then garbage-collected', async () => {
    const work = await addAndDelete(nodes.client());
    await nodes.until(-30_000);
    await collectGarbage();
    expect(await statesUntil(MINUTE)).toEqual(['ok', 'stopped']);
    await collectGarbage();
    expect(work.deref()).toBeUndefined();
  });

  test.each([0, 20_000, 2 * MINUTE])('stays removed on all nodes if removeTask is called %i ms later', async (ms) => {
    const all = [nodes.start({ attempts: 2 }), nodes.start({ attempts: 2 })] as const;
    await nodes.until(MINUTE);
    for (const { job } of all) await job.stop();
    await nodes.until(MINUTE + ms);
    for (const { locks } of all) expect(await locks.removeTask('export')).toBe(true);
    await nodes.until(HOUR + MINUTE);
    expect([await states(), await all[0].locks.listTasks(), nodes.warnings]).toEqual([[], [], []]);
  });

  test('can be removed by any client after its cooldown, if the job is an interval', async () => {
    const [{ locks, timer }, operator] = [interval(MINUTE), nodes.client()];
    await nodes.until(1_000);
    clearInterval(timer);
    expect(await operator.removeTask('export')).toBe(false);
    await nodes.until(MINUTE);
    expect(await operator.removeTask('export')).toBe(true);
    await nodes.until(5 * MINUTE);
    expect([await states(), await locks.listTasks()]).toEqual([[], []]);
  });

  test.each([() => nodes.start({}), () => interval(MINUTE)])(
    'is listed again if a node still has it (%#)',
    async (start) => {
      const { locks } = start();
      await nodes.until(-30_000);
      await locks.removeTask('export');
      await nodes.until(1_000);
      expect(await states()).toEqual(['ok']);
    },
  );

  test('does not hide the missed tick of the job that replaces it', async () => {
    const { locks, job: old, link } = nodes.start({});
    await nodes.until(-30_000);
    await old.stop();
    const onTick = locks.guard('export', () => undefined, { job: () => job });
    const job: CronJob = CronJob.from({ cronTime: '0 * * * *', timeZone: 'UTC', onTick, start: true });
    await nodes.until(-1);
    link.before = (): void => void (link.isDown = Date.now() < TICK + 45_000);
    await nodes.until(2 * MINUTE);
    expect(await states()).toEqual(['missed']);
  });

  test('needs a valid name to be removed', async () => {
    await expect(nodes.client().removeTask('')).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
    await expect(nodes.client().removeTask(undefined as never)).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
  });
});
