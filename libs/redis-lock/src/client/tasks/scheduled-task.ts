import { NO_TICK, TICK_WINDOW_MS, type ScheduledCall } from './tick.js';
import type { LockEventEmitter } from '../../engine/common/lock-events.js';
import type { LockLogger } from '../../shared/logger.js';
import type { Monitor } from '../../engine/observing/monitor.js';
import type { LockHandle } from '../../engine/common/lock-handle.js';
import { LockKey } from '../key/lock-key.js';
import type { AccessOptions, LockOptions } from '../options/lock-options.js';
import { DEFAULT_SETTINGS, resolveLockSettings } from '../options/lock-settings.js';
import { mayPass } from '../../engine/common/retries.js';
import { type LockSettings } from '../../engine/common/settings.js';
import { isLockError, LockShutdownError, type LockError } from '../../shared/lock.errors.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import { time } from '../../shared/time.js';

/** Lock options of a scheduled task. `wait` defaults to 0, a single attempt. */
export type TaskOptions = Omit<AccessOptions, 'signal' | 'reentrant'>;

/** Starts the key of every scheduled task. */
export const TASK_PREFIX = 'scheduler:';

/** The part of each period in which a task isn't locked, because a timer can be later at one tick than at the next. */
const FREE_SHARE = 0.1;
/** The minimum of that part, in ms, if each tick has its own lock as well. */
const FREE_MS = 500;

/** How long a tick is retried at most, in ms. The other half of its window is for clocks that differ. */
const RETRY_MS = TICK_WINDOW_MS / 2;

/** The lock of a tick stays closed until no node can arrive later, however far its clock is behind. */
const TICK_SETTINGS = {
  ttlMs: TICK_WINDOW_MS,
  waitMs: 0,
  minHoldMs: TICK_WINDOW_MS,
  maxHoldMs: Infinity,
  reentrant: false,
  silent: true,
} satisfies Partial<LockSettings>;

/** What a task needs from the client. */
export interface TaskLocks {
  readonly events: LockEventEmitter;
  readonly logger: LockLogger;
  /** Acquires the lock of the task itself. `rest` computes its `minHold` from the one in the options. */
  acquireTask(
    key: LockKey,
    options: LockOptions,
    rest: (minHoldMs: number) => number,
    retryMs?: number,
  ): Promise<LockHandle>;
  takeTick(key: LockKey, own: Partial<LockSettings>): Promise<ScopeHandle>;
  readonly engine: { readonly monitor: Pick<Monitor, 'taskDue'>; readonly isShuttingDown: boolean };
}

/**
 * A task that's due on every node and runs on one. Each tick has its own lock, which is named after the tick's nominal
 * time and stays closed for a minute. So a node whose clock is behind finds it taken, however short the work was. The
 * lock of the task itself keeps runs of different ticks from overlapping.
 */
export class ScheduledTask {
  readonly key: LockKey;
  private readonly minHoldMs: number;

  /**
   * @param where names the task in messages: `@CronLocked on Jobs.report`.
   * @throws LockArgumentError for an invalid name or option.
   */
  constructor(
    name: string,
    private readonly options: TaskOptions,
    where: string,
  ) {
    this.key = LockKey.compose([TASK_PREFIX + LockKey.of(name).text], []);
    this.tickKey(0);
    this.minHoldMs = resolveLockSettings(options, DEFAULT_SETTINGS, where, { at: 'task', where }).minHoldMs;
  }

  /**
   * Acquires the lock for one run. Returns undefined if this node skips it.
   * @param task names the task in messages: `Jobs.report`.
   * @throws LockArgumentError
   */
  async acquire(
    locks: TaskLocks,
    task: string,
    { tick, periodMs }: ScheduledCall = NO_TICK,
  ): Promise<LockHandle | undefined> {
    const isScheduled = (tick ?? periodMs) !== undefined;
    if (isScheduled && locks.engine.isShuttingDown) return this.skip(locks, task, new LockShutdownError(this.key.text));
    const until = retriedUntil(tick, periodMs);
    const retryMs = (): number | undefined => (until === undefined ? undefined : until - time.wallNow());
    let taken: ScopeHandle | undefined;
    try {
      taken =
        tick === undefined
          ? undefined
          : await locks.takeTick(this.tickKey(tick), { ...TICK_SETTINGS, retryMs: retryMs() });
    } catch (error) {
      return this.skip(locks, task, error, tick);
    }
    try {
      const { wait = 0 } = this.options;
      const rest = (minHoldMs: number): number => restOf(minHoldMs, tick, periodMs);
      const acquire = async (within: TaskOptions['wait']): Promise<LockHandle> =>
        locks.acquireTask(this.key, { ...this.options, wait: within }, rest, retryMs());
      const lock = await acquire(wait).catch(async (error: unknown) => {
        // The outage has outlasted `wait`, but not the tick.
        if (wait !== 0 && mayPass(error) && (retryMs() ?? 0) > 0) return acquire(0);
        throw error;
      });
      await taken?.release();
      return lock;
    } catch (error) {
      // Another node may still run this tick once the lock of the task is free.
      await taken?.releaseUnused();
      return this.skip(locks, task, error);
    }
  }

  /** Does the work of a run that this node has, and reports how it ended. */
  async run<T>(locks: TaskLocks, work: () => T | PromiseLike<T>): Promise<T> {
    const { template } = this.key;
    try {
      const result = await work();
      locks.engine.monitor.taskDue({ template, outcome: 'run' });
      return result;
    } catch (error) {
      locks.engine.monitor.taskDue({ template, outcome: 'failed' });
      throw error;
    }
  }

  /**
   * Warns if `minHold` is longer than the shortest time between two ticks, because then ticks are skipped.
   * @param shortestPeriodMs undefined: nobody knows it, and there is nothing to warn of.
   */
  warnOfSkippedTicks(logger: LockLogger, task: string, shortestPeriodMs: number | undefined): void {
    if (shortestPeriodMs === undefined || this.minHoldMs <= shortestPeriodMs) return;
    logger.warn(
      `${task}: "minHold" is ${this.minHoldMs} ms, and the next tick comes after ${shortestPeriodMs} ms: ` +
        'ticks are skipped. Make "minHold" shorter than the period, or leave it out.',
    );
  }

  private tickKey(tick: number): LockKey {
    return LockKey.of(`${this.key.text}:${new Date(tick).toISOString()}`);
  }

  private skip(locks: TaskLocks, task: string, error: unknown, tick?: number): undefined {
    const { logger, events } = locks;
    if (!isLockError(error) || !isReasonToSkip(error)) throw error;
    if (error.code === 'LOCK_UNAVAILABLE') {
      logger.warn(`${task} was skipped, because nobody can tell whether another node runs it. ${error.message}`);
    }
    const { text, template } = this.key;
    locks.engine.monitor.taskDue({ template, outcome: 'skipped', code: error.code });
    events.tell('skipped', {
      key: text,
      template,
      code: error.code,
      tick: error.code === 'LOCK_BUSY' ? tick : undefined,
    });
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

function isReasonToSkip({ code }: LockError): boolean {
  return code === 'LOCK_BUSY' || code === 'LOCK_TIMEOUT' || code === 'LOCK_UNAVAILABLE' || code === 'LOCK_SHUTDOWN';
}
