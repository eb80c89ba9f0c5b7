import { CronJob } from 'cron';
import { currentTask, type LockClient } from 'nestjs-redis-lock/core';

const DAY = 86_400_000;

export interface DailyTask {
  readonly name: string;
  readonly schedule: string;
  readonly lastTick: number;
  readonly nextTick: number;
  /** The tick of each run that has begun. */
  readonly ticks: (number | undefined)[];
  /** What a run does. */
  work: () => unknown;
}

/**
 * Registers a task whose previous and next ticks are about 12 hours away, so that it runs only when a test starts it.
 */
export function dailyTask(
  fixture: { closeLater(close: () => unknown): void },
  locks: Pick<LockClient, 'guard'>,
  name: string,
): DailyTask {
  const last = new Date(Date.now() - DAY / 2);
  const lastTick = last.setUTCMinutes(0, 0, 0);
  const cronTime = `0 ${last.getUTCHours()} * * *`;
  const task: DailyTask = {
    name,
    schedule: `${cronTime} UTC`,
    lastTick,
    nextTick: lastTick + DAY,
    ticks: [],
    work: () => undefined,
  };
  const work = async (): Promise<void> => {
    task.ticks.push(currentTask().tick);
    await task.work();
  };
  const onTick = locks.guard(name, work, { job: () => job });
  const job: CronJob = CronJob.from({ cronTime, timeZone: 'UTC', onTick, start: true });
  fixture.closeLater(async () => job.stop());
  return task;
}
