import { describe, expect, test } from '@jest/globals';
import { CronJob } from 'cron';
import { currentTask } from 'nestjs-redis-lock/core';
import { sleep } from '../../support/link.js';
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

  test('a tick that waitForCompletion holds back is caught up after the run', async () => {
    start(async (run) => run(), { workMs: HOUR + 5 * MINUTE, waitForCompletion: true });
    await nodes.until(HOUR + 6 * MINUTE);
    expect([nodes.runs.map(([tick]) => tick), nodes.problems]).toEqual([[TICK, TICK + HOUR], []]);
  });
});
