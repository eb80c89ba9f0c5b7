import { runInBackground } from '../../../shared/async-context.js';
import { backoffDelay } from '../../../shared/backoff.js';
import { time } from '../../../shared/time.js';
import type { LockRunner } from '../../running/lock-runner.js';
import type { CronJobLike, ScheduleView, JobTracker } from '../ticks/job-tracker.js';

/** The backoff between checks while a tick isn't settled. Its maximum bounds the time to recover. */
const CHECK_BACKOFF = { initialMs: 500, maxMs: 5_000 };

/** How long after a tick the record is checked, in ms. Normally, some node has started the tick by then. */
const AFTER_TICK_MS = 500;

/** What the timer needs from its task. */
export interface CheckedTask {
  readonly job: JobTracker;
  /** Whether the task recovers ticks. */
  readonly recovers: boolean;
  /** Whether it has no job that could appear or start later. */
  readonly isInterval: boolean;
  findJob(): CronJobLike | undefined;
  /** When a run is expected that this node won't start; Infinity if none is. Every wake after that time checks. */
  otherDueAt(): number;
  /**
   * Checks the record, and starts a catch-up or a retry if one is due. Resolves to whether there's nothing more to do
   * until the next tick, and never rejects.
   * @param view undefined if the job is missing or stopped.
   */
  check(view: ScheduleView | undefined): Promise<boolean>;
  /** Called if the job couldn't be read. */
  onError(error: unknown): void;
}

/**
 * Decides when a node checks a task's record: at startup, and after each tick until that tick is settled. Every node
 * knows the schedule, so it sends the store nothing in between, unless it has found another one there.
 */
export class CheckTimer {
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
    if (!isSoon) this.sleep(withinMs);
  }

  private async wake(): Promise<void> {
    const { locks, task } = this;
    this.timer = undefined;
    await locks.tasks.startThrottle.wait();
    if (locks.engine.isShuttingDown) return;
    if (!locks.tasks.isStarting) await this.checkIfDue().catch((error: unknown) => task.onError(error));
    // `checkSoon` has set a timer in the meantime.
    if (this.timer) return;
    const isSettled = this.dueAt > 0;
    const otherDueAt = task.otherDueAt();
    if (isSettled && task.isInterval && otherDueAt === Infinity) return;
    if (isSettled && this.view) this.rounds = 0;
    const pauseMs = isSettled && this.view ? CHECK_BACKOFF.maxMs : backoffDelay(this.rounds++, CHECK_BACKOFF);
    // A settled task wakes too, without sending a command: the job may have been stopped or given another schedule.
    const now = time.wallNow();
    const otherAt = otherDueAt > now ? otherDueAt + AFTER_TICK_MS : 0;
    const times = [this.dueAt, otherAt, task.job.view?.next ?? 0].filter((at) => at > this.wokeAt);
    this.sleep(Math.min(pauseMs, ...times.map((at) => at - now)));
  }

  private async checkIfDue(): Promise<void> {
    const { task } = this;
    const [before, now] = [this.wokeAt, time.wallNow()];
    this.wokeAt = now;
    const view = task.job.observeActive(task.findJob());
    const hasChanged = view !== this.view || now < before;
    this.view = view;
    if (!hasChanged && now < Math.min(this.dueAt, task.otherDueAt() + AFTER_TICK_MS)) return;
    // The ticks that pass after the application has stopped a job are checked too, to inform the other nodes.
    const followed = view ?? (task.job.hasBeenActive ? task.job.view : undefined);
    this.dueAt = (followed?.next ?? Infinity) + (view ? AFTER_TICK_MS : 0);
    if (!(await task.check(view))) this.dueAt = 0;
  }

  private sleep(ms: number): void {
    time.clearTimeout(this.timer);
    // A strong reference keeps a pending retry alive: nothing else may refer to a job for a single date any more.
    // And it lets the timer notice that a job has been deleted, and say so at its next tick.
    const { recovers, job } = this.task;
    const isOwed = job.hasBeenActive && (this.dueAt === 0 || this.task.otherDueAt() < Infinity);
    const isNeeded = isOwed || (this.dueAt === 0 && recovers) || (this.view?.next ?? Infinity) < Infinity;
    const watch = isNeeded ? { deref: (): CheckTimer => this } : new WeakRef(this);
    this.timer = CheckTimer.timerFor(watch, Math.max(1, ms));
  }

  /** Deleting a job emits no event, so the timer must not keep a settled task alive. */
  private static timerFor(watch: { deref(): CheckTimer | undefined }, ms: number): NodeJS.Timeout {
    return runInBackground(() => time.setTimeout(() => void watch.deref()?.wake(), ms).unref());
  }
}
