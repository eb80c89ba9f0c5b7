import { isCronTime, NO_TICK, tickOf, periodsAfter, type CronTimeLike, type ScheduledCall } from './tick.js';
import { parseDuration, type Duration } from '../../shared/duration.js';
import type { LockRunner } from '../running/lock-runner.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { refuseNoObject } from '../../shared/refuse.js';
import { ScheduledTask, type TaskOptions } from './scheduled-task.js';
import { now } from '../../shared/clock.js';

/** Options of `guard`, for a scheduled task that you create at runtime. */
export interface GuardOptions extends TaskOptions {
  /**
   * The period of a task that you run with `setInterval`. Across all nodes, the task then runs once per period. A
   * `CronJob` doesn't need this option, because its schedule is known.
   */
  every?: Duration;
}

/** How many periods of a schedule are checked to find the shortest one. */
const PERIODS = 10;

/** The shortest time between two upcoming ticks, in ms; undefined if fewer than two are left. */
export function shortestPeriod(time: CronTimeLike): number | undefined {
  const [, ...periods] = time.realDate ? [] : periodsAfter(time, now().wall, PERIODS + 1);
  return periods.length > 0 ? Math.min(...periods) : undefined;
}

/** See LockClient.guard. */
export function guardTask<Args extends unknown[], Result>(
  locks: LockRunner,
  name: string,
  work: (...args: Args) => Result | PromiseLike<Result>,
  guardOptions: GuardOptions,
): (...args: Args) => Promise<Result | undefined> {
  const where = `guard("${String(name)}")`;
  if (typeof work !== 'function') {
    throw new LockArgumentError(`${where}: the work must be a function; the options come last.`, where);
  }
  refuseNoObject(guardOptions, where);
  const { every, ...options } = guardOptions;
  const task = new ScheduledTask(name, options, where);
  const periodMs = every === undefined ? undefined : parseDuration(every, 'every', where, { min: 1 });
  const warnIfReplaced = locks.tasks.add(task.key, where, true);
  task.warnOfSkippedTicks(locks.logger, where, periodMs);
  let isKnown = false;

  return async function (this: unknown, ...args: Args): Promise<Result | undefined> {
    warnIfReplaced();
    let tick: ScheduledCall = { ...NO_TICK, periodMs };
    const time = (this as { readonly cronTime?: unknown } | null | undefined)?.cronTime;
    if (isCronTime(time)) {
      if (!isKnown) task.warnOfSkippedTicks(locks.logger, where, shortestPeriod(time));
      isKnown = true;
      tick = tickOf(time, now().wall);
    }
    const lock = await task.acquire(locks, where, tick);
    return lock && locks.complete(lock, () => task.run(locks, () => work.apply(this, args)), options.onLost);
  };
}
