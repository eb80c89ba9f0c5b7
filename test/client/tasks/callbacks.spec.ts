import { describe, expect, test } from '@jest/globals';
import { CronJob } from 'cron';
import { currentTask } from 'nestjs-redis-lock/core';
import { of, type Observable } from 'rxjs';
import { sleep } from '../../support/doubles/link.js';
import { CronNodes, HOUR, MINUTE, TICK } from './cron-nodes.js';

const nodes = new CronNodes();

/** An hourly task with `catchUp`, whose job's callback decides whether and when to call it. */
function start(callback: (run: () => Promise<unknown>) => unknown, { workMs = 0, waitForCompletion = false } = {}) {
  const locks = nodes.client();
  locks.events.on('missed', ({ tick }) => void nodes.problems.push({ tick }));
  const work = async (): Promise<void> => {
    if (nodes.runs.push([currentTask().tick, currentTask().attempt]) === 1) await sleep(workMs);
  };
  const run = locks.guard('payout', work, { catchUp: '6h', job: () => job });
  const onTick = async (): Promise<void> => void (await callback(run));
  const job: CronJob = CronJob.from({ cronTime: '0 * * * *', timeZone: 'UTC', onTick, waitForCompletion, start: true });
}

describe("catchUp and the job's callback", () => {
  test('a tick for which it makes no call is reported, and not run, also by a node that starts later', async () => {
    const exceptOnHoliday = async (run: () => Promise<unknown>) => Date.now() >= TICK + HOUR && run();
    start(exceptOnHoliday);
    await nodes.until(2 * MINUTE);
    start(exceptOnHoliday);
    await nodes.until(HOUR + MINUTE);
    expect([nodes.runs, nodes.problems]).toEqual([[[TICK + HOUR, 1]], [{ tick: TICK }]]);
  });

  test('a tick that it has left out can be run by hand, as the warning says', async () => {
    start(() => undefined);
    await nodes.until(2 * MINUTE);
    expect(nodes.warnings).toEqual([expect.stringMatching(/TASK_MISSED.*runTask/)]);
    await Promise.all([nodes.client().runTask('payout', { tick: TICK }), nodes.until(3 * MINUTE)]);
    expect(nodes.runs).toEqual([[TICK, 1]]);
  });

  test.each([
    [MINUTE, []],
    [10 * MINUTE, [{ tick: TICK }]],
  ])('a call that it makes after %d ms runs the tick then, and once', async (ms, problems) => {
    const slow = async (run: () => Promise<unknown>) => sleep(ms).then(run);
    start(slow);
    start(slow);
    await nodes.until(ms - 1_000);
    expect(nodes.runs).toEqual([]);
    await nodes.until(ms + 5 * MINUTE);
    expect([nodes.runs, nodes.problems]).toEqual([[[TICK, 1]], problems]);
  });

  test.each([
    ['runs once the lock is free', 10 * MINUTE + 3_000, [[TICK, 1]]],
    ['is over at the next tick', HOUR + 5 * MINUTE, []],
  ])('a reported tick whose late call finds the lock busy %s', async (_, freeAt, runs) => {
    const slow = async (run: () => Promise<unknown>) => sleep(10 * MINUTE).then(async () => run().catch(() => {}));
    start(slow);
    start(slow);
    await nodes.until(10 * MINUTE - 1_000);
    const lock = await nodes.client().acquire('scheduler:payout', { maxHold: '2h' });
    await nodes.until(freeAt);
    await lock.release();
    await nodes.until(freeAt + MINUTE);
    expect([nodes.runs, nodes.problems[0]]).toEqual([runs, { tick: TICK }]);
  });

  test('a tick that waitForCompletion holds back is caught up after the run', async () => {
    start(async (run) => run(), { workMs: HOUR + 5 * MINUTE, waitForCompletion: true });
    await nodes.until(HOUR + 6 * MINUTE);
    expect([nodes.runs.map(([tick]) => tick), nodes.problems]).toEqual([[TICK, TICK + HOUR], []]);
  });
});

test.each([
  ['all values for a callback that calls the task', false, [1, 2, 3]],
  ['only the last value if the job calls it', true, [3]],
])("the run of a task's Observable keeps %s", async (_, isCallback, expected) => {
  const values: number[] = [];
  const run = nodes.client().guard('rows', async (): Promise<Observable<number>> => of(1, 2, 3), { job: () => job });
  const onTick = async (): Promise<void> =>
    void (await run.call(isCallback ? job : undefined))?.subscribe((value) => values.push(value));
  const job: CronJob = CronJob.from({ cronTime: '0 * * * *', timeZone: 'UTC', onTick, start: true });
  await nodes.until(1_000);
  expect(values).toEqual(expected);
});
