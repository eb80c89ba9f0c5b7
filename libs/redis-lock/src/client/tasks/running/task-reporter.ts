import { AsyncLocalStorage } from 'node:async_hooks';
import { inspect } from 'node:util';
import { isLockError, type LockError, type LockErrorCode } from '../../../shared/lock.errors.js';
import { time } from '../../../shared/time.js';
import type { LockKey } from '../../key/lock-key.js';
import type { LockRunner } from '../../running/lock-runner.js';
import type { Skipped, TaskProblem } from '../rules/model.js';
import { reasonOfSkip } from './skipped-call.js';
import type { Attempt, TaskRecord } from '../data/task-record.js';
import { currentPause, type TaskSettings } from '../data/task-settings.js';
import { isAhead } from '../data/tick-timing.js';

const CODES = { missed: 'TASK_MISSED', abandoned: 'TASK_ABANDONED', exhausted: 'TASK_EXHAUSTED' } as const;

const SKIP_CODES: readonly LockErrorCode[] = [
  'LOCK_BUSY',
  'LOCK_TIMEOUT',
  'LOCK_UNAVAILABLE',
  'LOCK_SHUTDOWN',
  'LOCK_LOST',
];

/** Holds the task's key and record while the listeners of its problems run, and in any work that they start. */
export const currentReport = new AsyncLocalStorage<{ readonly key: string; readonly record: TaskRecord } | undefined>();

/** Whether an error means that this node can't acquire or keep the task's lock right now. */
export function isReasonToSkip(error: unknown): error is LockError {
  return isLockError(error) && SKIP_CODES.includes(error.code);
}

/** Reports the outcome of a task's runs in the log, as events, and to telemetry. */
export class TaskReporter {
  private pausedUntil: number | undefined;
  /**
   * The problems last reported, to avoid duplicates: if the store rejects the record, the next run finds them again.
   */
  private reported = new Set<string>();

  /** @param called names the task in messages: `Jobs.report`. */
  constructor(
    private readonly locks: LockRunner,
    private readonly key: LockKey,
    private readonly called: string,
  ) {}

  reportRun(isSuccess: boolean, attempt = 1): void {
    const retry = !isSuccess && attempt > 1;
    this.locks.engine.monitor.notify((all) =>
      all.taskDue?.({ template: this.key.template, outcome: isSuccess ? 'run' : 'failed', ...(retry && { retry }) }),
    );
  }

  /**
   * @param isDirect whether the application has made the call, and so expects the work to run.
   * @param failure set if the call repeats one that has failed.
   */
  reportSkip(skipped: Skipped, isDirect: boolean, failure?: { cause: unknown }): void {
    const { error, takenTick: tick, isPaused, isStandby } = skipped;
    const { locks, called } = this;
    const { text, template } = this.key;
    const code = error?.code === 'LOCK_LOST' ? 'LOCK_UNAVAILABLE' : (error?.code ?? 'LOCK_BUSY');
    if (failure) {
      locks.warnings.warn(
        'TASK_SKIPPED',
        `${called} was called again after it had failed, and did not run. Move a retrying decorator below @CronLocked, ` +
          `or set "attempts". The run failed with ${inspect(failure.cause)}`,
      );
    } else if (code === 'LOCK_UNAVAILABLE') {
      locks.warnings.warn('TASK_SKIPPED', `${called} was skipped, because Redis is unavailable. ${error?.details}`);
    } else if (isDirect) {
      const reason = code === 'LOCK_SHUTDOWN' ? 'this process is shutting down' : reasonOfSkip(skipped);
      locks.warnings.warn(
        'TASK_SKIPPED',
        `${called} was called outside its schedule and did not run, because ${reason}. Use runTask, which tells ` +
          'you whether it ran, instead of a direct call or "runOnInit". If a second cron job calls the task, remove ' +
          'that job. Nest creates a second job if the class is in the providers of two modules, or if ' +
          'ScheduleModule.forRoot() is imported twice. If a job calls the task once for each tenant, only one call ' +
          'runs: loop inside the task instead.',
      );
    }
    locks.engine.monitor.notify((all) => all.taskDue?.({ template, outcome: 'skipped', code }));
    locks.events.emitSafely('skipped', {
      key: text,
      template,
      code,
      tick,
      ...(isPaused && { paused: true }),
      ...(isStandby && { standby: true }),
    });
  }

  /** Warns if a recovering task skips its ticks because its cursor is in the future. */
  warnIfAhead({ tick }: TaskRecord): void {
    if (!isAhead(tick, time.wallNow())) return;
    this.locks.warnings.warn(
      'TASK_SKIPPED',
      `${this.called} was skipped, because a clock that is or was ahead of this node's has taken its ticks up to ` +
        `${iso(tick)}. Sync the clocks. Then wait until that time, or run the command "tasks remove". That command ` +
        'also ends a pause of the task, and forgets which ticks ran early.',
      { once: `clock ${this.key.text}` },
    );
  }

  reportProblems(problems: readonly TaskProblem[], record: TaskRecord): void {
    const { locks, reported } = this;
    const { text, template } = this.key;
    this.reported = new Set(problems.map(describe));
    for (const problem of problems.filter((each) => !reported.has(describe(each)))) {
      const { kind, tick, ...details } = problem;
      locks.warnings.warn(CODES[kind], `${this.called} ${describe(problem)}`);
      locks.engine.monitor.notify((all) =>
        all.taskProblem?.({ template, kind, count: problem.kind === 'missed' ? problem.count : 1 }),
      );
      if (tick === undefined) continue;
      currentReport.run({ key: text, record }, () =>
        locks.events.emitSafely(kind, { key: text, template, tick, ...details }),
      );
    }
  }

  /**
   * Logs the error of a failed attempt, or an error that no caller receives.
   * @param retryAt when the next attempt is due; undefined if there is none, and `lost` if this node can't know.
   */
  reportFailure(error: unknown, failed?: Attempt, retryAt?: number | 'lost'): void {
    const untimed =
      retryAt === 'lost' ? 'had lost its lock, so the next attempt may already have run' : 'no retry follows';
    const retry = typeof retryAt === 'number' ? `the next attempt is due at ${iso(retryAt)}` : untimed;
    const which = failed ? ` attempt ${failed.attempt} at its tick of ${iso(failed.tick)}, and ${retry}` : '';
    this.locks.warnings.warn('TASK_FAILED', `${this.called} failed${which}: ${inspect(error)}`);
  }

  /** Passes a record that this node has read or written to telemetry. */
  reportRecord({ lastSuccess, missed, runs }: TaskRecord, settings?: TaskSettings): void {
    if (settings) {
      const pause = currentPause(settings, time.wallNow());
      this.pausedUntil = pause && (pause.until ?? Infinity);
    }
    const paused = this.pausedUntil === undefined ? {} : { pausedUntil: this.pausedUntil };
    this.locks.engine.monitor.notify((all) =>
      all.taskRecorded?.({ template: this.key.template, lastSuccess, missed, runs, ...paused }),
    );
  }
}

function describe(problem: TaskProblem): string {
  const unfinished = 'the node died, lost the lock or could not record the end. The work may be partly done.';
  if (problem.tick === undefined) return `did not finish a run: ${unfinished}`;
  const at = iso(problem.tick);
  if (problem.kind === 'missed') {
    const ticks = problem.count === 1 ? `tick of ${at}` : `ticks from ${iso(problem.firstTick)} to ${at}`;
    return `missed its ${ticks}: no node could start in time. Use runTask with that tick if the work is still needed.`;
  }
  if (problem.kind === 'abandoned' && problem.by)
    return (
      `did not finish a run by hand of its tick of ${at}: ${unfinished} An event listener can redo a tick with ` +
      'runTask only once.'
    );
  return problem.kind === 'abandoned'
    ? `did not finish attempt ${problem.attempt} at its tick of ${at}: ${unfinished}`
    : `gave up on its tick of ${at} after attempt ${problem.attempt}. Fix the cause, then use runTask with that tick.`;
}

function iso(at: number): string {
  return new Date(at).toISOString();
}
