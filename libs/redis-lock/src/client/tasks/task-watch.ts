import { runOutsideContext } from '../../shared/async-context.js';
import { backoffDelay } from '../../shared/backoff.js';
import { time } from '../../shared/time.js';
import type { LockRunner } from '../running/lock-runner.js';
import type { CronJobLike, ScheduleView, JobTracker } from './task-job.js';

/** The pauses between checks while a tick isn't settled. The longest bounds the time to recover. */
const CHECK_BACKOFF = { initialMs: 500, maxMs: 5_000 };

/** How long after a tick the record is checked, in ms. Normally, some node has started the tick by then. */
const AFTER_TICK_MS = 500;

/** What a watch needs from its task. */
export interface CheckedTask {
  readonly job: JobTracker;
  /** Whether the task recovers ticks, and so has to notice a job that appears or starts later. */
  readonly recovers: boolean;
  findJob(): CronJobLike | undefined;
  /**
   * Does what is due. Resolves to whether there's nothing more to do until the next tick, and never rejects.
   * @param view undefined without a job that is started.
   */
  check(view: ScheduleView | undefined): Promise<boolean>;
  /** The job couldn't be read. */
  onError(error: unknown): void;
}

/**
 * Decides when a node checks a task's record: at startup, and after each tick until that tick is settled. Every node
 * knows the schedule, so there is nothing to ask the store in between.
 */
export class CheckTimer {
  /** Whether it has stopped, because there is no job to follow. */
  isIdle = false;
  /** When the next check is due, in ms since 1970; 0 for the next time the timer fires. */
  private dueAt = 0;
  private view: ScheduleView | undefined;
  private wokeAt = time.wallNow();
  private rounds = 0;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly locks: LockRunner,
    private readonly task: CheckedTask,
  ) {
    this.sleep(1);
  }

  /** Checks again soon. */
  checkSoon(withinMs = AFTER_TICK_MS): void {
    const isSoon = this.timer && this.dueAt === 0 && this.rounds === 0;
    this.dueAt = this.rounds = 0;
    this.isIdle = false;
    if (!isSoon) this.sleep(withinMs);
  }

  private async wake(): Promise<void> {
    const { locks, task } = this;
    this.timer = undefined;
    await locks.tasks.startThrottle.wait();
    if (locks.engine.isShuttingDown) return;
    if (!locks.tasks.isStarting) await this.checkIfDue().catch((error: unknown) => task.onError(error));
    // It has been told to hurry meanwhile.
    if (this.timer) return;
    const isSettled = this.dueAt > 0;
    this.isIdle = isSettled && !this.view && !task.recovers;
    if (this.isIdle) return;
    if (isSettled && this.view) this.rounds = 0;
    const pauseMs = isSettled && this.view ? CHECK_BACKOFF.maxMs : backoffDelay(this.rounds++, CHECK_BACKOFF);
    // An idle watch wakes too, without a command: the job may have been stopped or given another schedule.
    const now = time.wallNow();
    const times = [this.dueAt, task.job.view?.next ?? 0].filter((at) => at > this.wokeAt);
    this.sleep(Math.min(pauseMs, ...times.map((at) => at - now)));
  }

  private async checkIfDue(): Promise<void> {
    const { task } = this;
    const [before, now] = [this.wokeAt, time.wallNow()];
    this.wokeAt = now;
    const view = task.job.observeActive(task.findJob());
    const hasChanged = view !== this.view || now < before;
    this.view = view;
    if (!hasChanged && now < this.dueAt) return;
    // The ticks that pass after the application has stopped a job are checked too, to tell the other nodes.
    const followed = view ?? (task.recovers && task.job.hasBeenActive ? task.job.view : undefined);
    this.dueAt = (followed?.next ?? Infinity) + AFTER_TICK_MS;
    if (!(await task.check(view))) this.dueAt = 0;
  }

  private sleep(ms: number): void {
    time.clearTimeout(this.timer);
    // A retry must not get lost with a job for one date, which nothing may refer to any more.
    const watch = this.dueAt === 0 && this.task.recovers ? { deref: (): CheckTimer => this } : new WeakRef(this);
    this.timer = CheckTimer.timerFor(watch, Math.max(1, ms));
  }

  /** Nobody tells us when a job is deleted, so the timer must not keep a settled task alive. */
  private static timerFor(watch: { deref(): CheckTimer | undefined }, ms: number): NodeJS.Timeout {
    return runOutsideContext(() => time.setTimeout(() => void watch.deref()?.wake(), ms).unref());
  }
}
