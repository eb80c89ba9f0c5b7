import { isCronTime, NO_TICK, tickOf, periodsAfter, type CronTimeLike, type ScheduledCall } from './tick.js';
import { parseDuration, type Duration } from '../../shared/duration.js';
import type { LockRunner } from '../running/lock-runner.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { refuseNoObject } from '../../shared/refuse.js';
import { ScheduledTask } from './scheduled-task.js';
import { now } from '../../shared/clock.js';
import { RegisteredTask } from './registered-task.js';
import { needsCron, type TaskOptions } from './task-options.js';
import type { CronJobLike } from './task-watch.js';

/** Options of `guard`, for a scheduled task that you create at runtime. */
export interface GuardOptions extends TaskOptions {
  /**
   * The period of a task that you run with `setInterval`. Across all nodes, the task then runs once per period. A
   * `CronJob` doesn't need this option, because its schedule is known.
   */
  every?: Duration;
  /**
   * Returns the task's `CronJob`. `catchUp` and `attempts` need it to recover after a restart, before the job has fired.
   * In Nest, the default is the job that `SchedulerRegistry` has under the task's name.
   */
  job?: () => CronJobLike | undefined;
}

/** How many periods of a schedule are checked to find the shortest one. */
const PERIODS = 10;

/** The shortest time between two upcoming ticks, in ms; undefined if fewer than two are left. */
export function shortestPeriod(time: CronTimeLike): number | undefined {
  const [, ...periods] = time.realDate ? [] : periodsAfter(time, now().wall, PERIODS + 1);
  return periods.length > 0 ? Math.min(...periods) : undefined;
}

/** `SchedulerRegistry.getCronJob` throws for a job that isn't there yet, or that has been deleted, as on shutdown. */
function jobFrom(job: GuardOptions['job']): CronJobLike | undefined {
  try {
    return job?.();
  } catch {
    return undefined;
  }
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
  const { every, job, ...options } = guardOptions;
  const task = new ScheduledTask(name, options, where);
  const periodMs = every === undefined ? undefined : parseDuration(every, 'every', where, { min: 1 });
  if (task.recovery && every !== undefined) throw new LockArgumentError(needsCron(where), where);
  if (job !== undefined && typeof job !== 'function') {
    throw new LockArgumentError(`${where}: option "job" must be a function that returns the CronJob.`, where);
  }
  let firedBy: CronJobLike | undefined;
  // Once the task has been replaced, the job with its name belongs to its successor.
  const findJob = (): CronJobLike | undefined =>
    locks.tasks.find(task.key.text) === registered ? (jobFrom(job) ?? firedBy ?? locks.tasks.findJob?.(name)) : firedBy;
  const source = { called: where, job: findJob, work: (): unknown => Reflect.apply(work, findJob(), []) };
  const tooLong = task.warnOfSkippedTicks(locks.warnings, where, periodMs);
  if (tooLong) throw tooLong;
  const registered: RegisteredTask = new RegisteredTask(locks, task, source, true);
  let isKnown = false;
  let hasWarned = false;

  return async function (this: unknown, ...args: Args): Promise<Result | undefined> {
    if (task.recovery && !hasWarned && !findJob()) {
      hasWarned = true;
      locks.warnings.warn(
        'TASK_JOB_UNKNOWN',
        `${where} can't recover after a restart, because it doesn't know its CronJob. Set the option "job".`,
      );
    }
    let tick: ScheduledCall = { ...NO_TICK, periodMs };
    const caller = this as CronJobLike | null | undefined;
    if (isCronTime(caller?.cronTime)) firedBy = caller;
    const time = caller?.cronTime ?? (task.recovery || job ? findJob()?.cronTime : undefined);
    if (isCronTime(time)) {
      // Never thrown: a timer makes this call, and wouldn't handle its rejection.
      if (!isKnown) task.warnOfSkippedTicks(locks.warnings, where, shortestPeriod(time));
      isKnown = true;
      tick = tickOf(time, now().wall);
    }
    return registered.call(tick, () => work.apply(this, args));
  };
}
