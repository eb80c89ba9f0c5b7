import { NO_TICK, TICK_WINDOW_MS, type ScheduledCall } from './tick.js';
import type { Duration } from '../../shared/duration.js';
import type { Warnings } from '../../shared/warnings.js';
import { asCall } from '../../engine/common/lock-handle.js';
import { LockKey } from '../key/lock-key.js';
import type { LockOptions } from '../options/lock-options.js';
import { DEFAULT_SETTINGS, resolveLockSettings } from '../options/lock-settings.js';
import { mayPass } from '../../engine/common/retries.js';
import { type LockSettings } from '../../engine/common/settings.js';
import { isLockError, LockShutdownError, type LockError, type LockErrorCode } from '../../shared/lock.errors.js';
import { recordAfterCommit, workReturned } from '../../engine/holding/after-commit.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import { time } from '../../shared/time.js';
import type { LockRunner } from '../running/lock-runner.js';
import { runsByLock, type CurrentTask } from './current-task.js';
import { RECOVERY_OPTIONS, resolveRecovery, type Recovery, type TaskOptions } from './task-options.js';
import { despiteSplitVote } from './split-vote.js';

/** Starts the key of every scheduled task. */
export const TASK_PREFIX = 'scheduler:';

/** The part of each period in which a task isn't locked, because a timer can be later at one tick than at the next. */
const FREE_SHARE = 0.1;
/** The minimum of that part, in ms, if each tick has its own lock as well. */
const FREE_MS = 500;

/** How long a tick is retried at most, in ms. The other half of its window is for clocks that differ. */
const RETRY_MS = TICK_WINDOW_MS / 2;

/** The lock of a tick stays closed until no node can arrive later, however far its clock is behind. */
export const TICK_SETTINGS = {
  ttlMs: TICK_WINDOW_MS,
  waitMs: 0,
  minHoldMs: TICK_WINDOW_MS,
  maxHoldMs: Infinity,
  reentrant: false,
  silent: true,
} satisfies Partial<LockSettings>;

/** Why a run has failed. */
export interface Failure {
  readonly cause: unknown;
}

/**
 * A task that's due on every node and runs on one. Each tick has its own lock, which is named after the tick's nominal
 * time and stays closed for a minute. So a node whose clock is behind finds it taken, however short the work was. The
 * lock of the task itself keeps runs of different ticks from overlapping.
 */
export class ScheduledTask {
  readonly key: LockKey;
  readonly recovery: Recovery | undefined;
  readonly options: LockOptions;
  private readonly minHoldMs: number;

  /**
   * @param where names the task in messages: `@CronLocked on Jobs.report`.
   * @throws LockArgumentError for an invalid name or option.
   */
  constructor(
    private readonly name: string,
    options: TaskOptions,
    where: string,
  ) {
    this.key = LockKey.compose([TASK_PREFIX + LockKey.of(name).text], []);
    this.tickKey(0);
    const settings = resolveLockSettings(options, DEFAULT_SETTINGS, where, {
      at: 'task',
      where,
      extra: RECOVERY_OPTIONS,
    });
    this.minHoldMs = settings.minHoldMs;
    const { catchUp, attempts, ...lockOptions } = options;
    this.options = lockOptions;
    this.recovery = resolveRecovery({ catchUp, attempts }, Math.max(RETRY_MS, settings.waitMs), where);
  }

  /** Runs the work if this node gets the call's locks. It keeps no record. */
  async call<T>(
    locks: LockRunner,
    task: string,
    call: ScheduledCall,
    work: () => T | PromiseLike<T>,
  ): Promise<T | undefined> {
    const lock = await this.acquire(locks, task, call);
    return lock && this.complete(locks, lock, task, work, { tick: call.tick, attempt: 1 });
  }

  /**
   * Acquires the lock for one run. Returns undefined if this node skips it.
   * @param task names the task in messages: `Jobs.report`.
   * @throws LockArgumentError
   */
  async acquire(
    locks: LockRunner,
    task: string,
    { tick, periodMs }: ScheduledCall = NO_TICK,
  ): Promise<ScopeHandle | undefined> {
    const isScheduled = (tick ?? periodMs) !== undefined;
    if (isScheduled && locks.engine.isShuttingDown) return this.skip(locks, task, new LockShutdownError(this.key.text));
    const until = retriedUntil(tick, periodMs);
    const retryMs = (): number | undefined => (until === undefined ? undefined : until - time.wallNow());
    let taken: ScopeHandle | undefined;
    try {
      const key = tick === undefined ? undefined : this.tickKey(tick);
      taken =
        key &&
        (await despiteSplitVote(locks, key, async () => locks.takeTick(key, { ...TICK_SETTINGS, retryMs: retryMs() })));
    } catch (error) {
      return this.skip(locks, task, error, tick);
    }
    try {
      const { wait = 0 } = this.options;
      const acquire = async (within: TaskOptions['wait']): Promise<ScopeHandle> =>
        this.lock(locks, { tick, periodMs }, within, retryMs());
      const first =
        isScheduled && !taken ? despiteSplitVote(locks, this.key, async () => acquire(wait)) : acquire(wait);
      const lock = await first.catch(async (error: unknown) => {
        // The outage has outlasted `wait`, but not the tick.
        if (wait !== 0 && mayPass(error) && (retryMs() ?? 0) > 0) return acquire(0);
        throw error;
      });
      if (isScheduled && locks.engine.isShuttingDown) {
        await lock.releaseUnused();
        throw new LockShutdownError(this.key.text);
      }
      await taken?.release();
      return lock;
    } catch (error) {
      // Another node may still run this tick once the lock of the task is free.
      await taken?.releaseUnused();
      return this.skip(locks, task, error);
    }
  }

  /** Acquires the lock of the task itself. Without a call, it's for a run by hand, to which `minHold` doesn't apply. */
  async lock(
    locks: LockRunner,
    call: ScheduledCall | undefined,
    wait: Duration = this.options.wait ?? 0,
    retryMs?: number,
  ): Promise<ScopeHandle> {
    const rest = (minHoldMs: number): number => (call ? restOf(minHoldMs, call.tick, call.periodMs) : 0);
    // A run by hand that the task itself sets off, through an event for example, must not share its lock.
    return locks.acquireTask(this.key, { ...this.options, wait, ...(!call && { reentrant: false }) }, rest, retryMs);
  }

  /**
   * Does the work of a run that this node has, reports how it ended, and releases the lock.
   * @param record stores the outcome. In a transaction that holds the lock, that's known only once it has ended.
   */
  async complete<T>(
    locks: LockRunner,
    lock: ScopeHandle,
    task: string,
    work: () => T | PromiseLike<T>,
    run?: Omit<CurrentTask, 'name'>,
    record?: (failure: Failure | undefined) => Promise<void>,
  ): Promise<T> {
    runsByLock.set(lock, { name: this.name, tick: run?.tick, attempt: run?.attempt ?? 1 });
    return locks.complete(
      asCall(lock, { name: task }),
      async () => this.run(locks, lock, work, record),
      this.options.onLost,
    );
  }

  private async run<T>(
    locks: LockRunner,
    { scope }: ScopeHandle,
    work: () => T | PromiseLike<T>,
    record?: (failure: Failure | undefined) => Promise<void>,
  ): Promise<T> {
    const end = async (failure?: Failure): Promise<void> => {
      let outcome: 'run' | 'failed' = 'failed';
      try {
        await record?.(failure);
        if (!failure) outcome = 'run';
      } finally {
        locks.engine.monitor.taskDue({ template: this.key.template, outcome });
      }
    };
    let result: T;
    try {
      result = await work();
      workReturned(scope);
    } catch (cause) {
      await end({ cause });
      throw cause;
    }
    await recordAfterCommit(scope, async (isCommitted) =>
      end(isCommitted ? undefined : { cause: new Error('The transaction of the run was rolled back.') }),
    );
    return result;
  }

  /**
   * Warns if `minHold` is longer than the shortest time between two ticks, because then ticks are skipped.
   * @param shortestPeriodMs undefined: nobody knows it, and there is nothing to warn of.
   * @returns the error to throw if the warning is set to `'throw'`.
   */
  warnOfSkippedTicks(warnings: Warnings, task: string, shortestPeriodMs: number | undefined): Error | undefined {
    if (shortestPeriodMs === undefined || this.minHoldMs <= shortestPeriodMs) return undefined;
    return warnings.report(
      'MIN_HOLD_TOO_LONG',
      `${task}: "minHold" is ${this.minHoldMs} ms, and the next tick comes after ${shortestPeriodMs} ms: ` +
        'some ticks will be skipped. Make "minHold" shorter than the period, or remove it.',
    );
  }

  /** The key of a tick's own lock. */
  tickKey(tick: number): LockKey {
    return LockKey.of(`${this.key.text}:${new Date(tick).toISOString()}`);
  }

  /** Reports that an error kept this node from running the task. Rethrows one that is no reason to skip. */
  skip(locks: LockRunner, task: string, error: unknown, tick?: number): undefined {
    const { warnings } = locks;
    if (!isLockError(error) || !isReasonToSkip(error)) throw error;
    if (error.code === 'LOCK_UNAVAILABLE') {
      warnings.warn('TASK_SKIPPED', `${task} was skipped, because Redis is unavailable. ${error.message}`);
    }
    return this.skipped(locks, error.code, error.code === 'LOCK_BUSY' ? tick : undefined);
  }

  /** Reports a skipped run. `tick` is set if that tick was already taken. */
  skipped(locks: LockRunner, code: LockErrorCode, tick?: number): undefined {
    const { text, template } = this.key;
    locks.engine.monitor.taskDue({ template, outcome: 'skipped', code });
    locks.events.tell('skipped', { key: text, template, code, tick });
  }
}

/**
 * Until when a run is retried while Redis is unavailable, in ms since 1970. Undefined for a call outside of a schedule.
 * An interval that started any later would still be locked when it's due again.
 */
function retriedUntil(tick: number | undefined, periodMs: number | undefined): number | undefined {
  if (tick !== undefined) return tick + Math.min(RETRY_MS, (periodMs ?? Infinity) * (1 - FREE_SHARE));
  return periodMs === undefined ? undefined : time.wallNow() + Math.min(RETRY_MS, periodMs * FREE_SHARE);
}

/**
 * How long a task stays locked after a run has started. A `minHold` of up to one period ends before the next tick; a
 * longer one skips ticks on purpose. Where nodes have no ticks in common, as with intervals that count from each node's
 * start, this time alone limits them to one run per period. A run that starts late gets less of it, or the next tick
 * would be skipped.
 */
function restOf(minHoldMs: number, tick: number | undefined, periodMs: number | undefined): number {
  if (periodMs === undefined || minHoldMs > periodMs) return minHoldMs;
  const freeMs = periodMs * FREE_SHARE;
  if (tick === undefined) return Math.floor(periodMs - freeMs);
  const lateMs = Math.max(0, time.wallNow() - tick);
  const longestMs = periodMs - Math.max(freeMs, Math.min(FREE_MS, periodMs / 2)) - lateMs;
  return Math.max(0, Math.floor(Math.min(minHoldMs, longestMs)));
}

/** Whether the error means that this node can't have the lock now. */
export function isReasonToSkip({ code }: LockError): boolean {
  return code === 'LOCK_BUSY' || code === 'LOCK_TIMEOUT' || code === 'LOCK_UNAVAILABLE' || code === 'LOCK_SHUTDOWN';
}
