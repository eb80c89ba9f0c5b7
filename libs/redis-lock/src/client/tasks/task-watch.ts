import { runOutsideContext } from '../../shared/async-context.js';
import { backoffDelay } from '../../shared/backoff.js';
import { time } from '../../shared/time.js';
import type { LocalView } from './task-plan.js';
import { lastTick, nextTick } from './tick-range.js';
import { isCronTime, TICK_WINDOW_MS, type CronTimeLike } from './tick.js';
import type { Lanes } from '../running/lanes.js';

/** The part of a `CronJob` that the library reads. */
export interface CronJobLike {
  readonly cronTime: unknown;
  /** Whether the job is started. */
  readonly isActive?: boolean;
  /** The same before version 4 of `cron`. */
  readonly running?: boolean;
  /** When it last fired. */
  readonly lastExecution?: Date | null;
}

/** The pauses between checks while a tick isn't settled. The longest bounds the time to recover. */
const PAUSES = { initialMs: 500, maxMs: 5_000 };

/** How long after a tick the watch steps in, in ms. Normally, the job has fired by then. */
const AFTER_TICK_MS = 500;

/** What a watch needs from its task. */
export interface Watched {
  /** Shared by all tasks of a client. */
  readonly lanes: Lanes;
  job(): CronJobLike | undefined;
  /** Does what is due. Resolves to whether there's nothing more to do until the next tick. */
  check(view: LocalView): Promise<boolean>;
  failed(error: unknown): void;
  isOver(): boolean;
}

/**
 * Decides when a node checks a task's record: at startup, and after each tick until that tick is settled. Every node
 * knows the schedule, so there is nothing to ask the store in between.
 */
export class TaskWatch {
  private view: LocalView | undefined;
  /** Since when this node has known the schedule, in ms since 1970. */
  private knownSince = 0;
  /** When the next check is due, in ms since 1970; 0 for the next time the timer fires. */
  private dueAt = 0;
  /** The upcoming tick; undefined until it's computed for the current schedule. */
  private next: number | undefined;
  private wokeAt = time.wallNow();
  private rounds = 0;
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly task: Watched) {
    this.sleep(1);
  }

  /** What this node has seen of a schedule. A changed schedule starts afresh. */
  viewOf(cron: CronTimeLike): LocalView {
    if (this.view?.cron === cron) return this.view;
    this.knownSince = time.wallNow();
    this.dueAt = 0;
    this.next = undefined;
    return (this.view = { cron, started: 0, stoppedAt: 0 });
  }

  /** The tick that the job has just fired for, however late a paused process is. Undefined if it hasn't just fired. */
  firedTick(): number | undefined {
    const { cronTime, lastExecution } = this.task.job() ?? {};
    const firedAt = lastExecution?.getTime() ?? -Infinity;
    if (!isCronTime(cronTime) || time.wallNow() - firedAt >= TICK_WINDOW_MS) return undefined;
    this.viewOf(cronTime);
    // An earlier tick can't be the reason: `runOnInit` fires a job too.
    return lastTick(cronTime, this.knownSince, firedAt);
  }

  /** Checks again soon. */
  hurry(): void {
    this.dueAt = this.rounds = 0;
    this.sleep(AFTER_TICK_MS);
  }

  private async wake(): Promise<void> {
    if (this.task.isOver()) return;
    try {
      await this.task.lanes.run(async () => this.look());
    } catch (error) {
      this.dueAt = 0;
      this.task.failed(error);
    }
    if (this.dueAt > 0) this.rounds = 0;
    // An idle watch wakes too, without a command: the job may have been stopped or given another schedule.
    this.sleep(
      this.dueAt > 0 ? Math.min(PAUSES.maxMs, this.dueAt - time.wallNow()) : backoffDelay(this.rounds++, PAUSES),
    );
  }

  private async look(): Promise<void> {
    const [before, now] = [this.wokeAt, time.wallNow()];
    this.wokeAt = now;
    const job = this.task.job();
    if (!isCronTime(job?.cronTime)) {
      this.dueAt = 0;
      return;
    }
    const view = this.viewOf(job.cronTime);
    const hasPassed = this.next !== undefined && this.next <= now;
    if (this.next === undefined || hasPassed || now < before) this.next = nextTick(view.cron, now);
    const { next } = this;
    // A job for a single date stops by itself when it fires.
    if ((job.isActive ?? job.running) === false && !(view.cron.realDate && job.lastExecution)) {
      if (hasPassed) view.stoppedAt = now;
      view.fired = undefined;
      this.dueAt = next - now <= PAUSES.maxMs ? next : 0;
    } else if (now >= this.dueAt || now < before) {
      this.dueAt = 0;
      if (await this.task.check(view)) this.dueAt = next + AFTER_TICK_MS;
    }
  }

  private sleep(ms: number): void {
    time.clearTimeout(this.timer);
    this.timer = TaskWatch.timerFor(new WeakRef(this), Math.max(1, ms));
  }

  /** Nobody tells us when a job is deleted, so the timer must not keep its task alive. */
  private static timerFor(watch: WeakRef<TaskWatch>, ms: number): NodeJS.Timeout {
    return runOutsideContext(() => time.setTimeout(() => void watch.deref()?.wake(), ms).unref());
  }
}
