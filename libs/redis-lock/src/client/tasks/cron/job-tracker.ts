import { runOutsideContext } from '../../../shared/async-context.js';
import { LockArgumentError } from '../../../shared/lock.errors.js';
import { time } from '../../../shared/time.js';
import { isObject } from '../../../shared/type-guards.js';
import { RECENT_TICK_MS } from '../data/durations.js';
import type { Firing, ScheduleView } from '../rules/model.js';
import { isCronTime, Schedule } from '../data/schedule.js';
import type { Timing } from '../data/tick-timing.js';

/** The part of a `CronJob` that the library reads. */
export interface CronJobLike {
  readonly cronTime: unknown;
  /** The `this` of its callbacks. */
  readonly context?: unknown;
  /** Whether the job is started. */
  readonly isActive?: boolean;
  /** The name of `isActive` before version 4 of `cron`. */
  readonly running?: boolean;
  /**
   * Returns when the job last fired. The method must keep returning the same `Date` object until the job fires again.
   */
  lastDate?(): Date | null | undefined;
  /** Whether the job leaves out its callback while that is still running. */
  readonly waitForCompletion?: boolean;
  /** Whether its callback is running. */
  readonly isCallbackRunning?: boolean;
}

type WritableView = { -readonly [Name in keyof ScheduleView]: ScheduleView[Name] };

interface TrackedView extends WritableView {
  /** The job got its schedule between this time and `noticedAt`. */
  readonly knownSince: number;
  /** The previous value of `next`. */
  last?: number;
}

/** The tick and the origin of one call of a task's function. */
export interface TaskCall extends Timing {
  /** Whether the application made the call, rather than the scheduler. */
  readonly isDirect: boolean;
  /** Also true for the first call after a firing, even if the call comes too late to be sure that the job made it. */
  readonly isFromSchedule: boolean;
}

/** `cron` fires at once for a tick that has passed while the job was starting, up to this long ago, in ms. */
const STARTUP_FIRING_MS = 1_000;

/** How soon after a firing a second call may also come from the job, in ms. */
const DOUBLE_FIRING_MS = 250;

/** The jobs that `detach` has patched to fire outside of all locks. */
const detached = new WeakSet<object>();

/** The firings for which a job with `waitForCompletion` didn't call its callback, because that was still running. */
const heldBack = new WeakSet<Date>();

/** Tracks a task's cron job on this node, and distinguishes the job's calls from the application's. */
export class JobTracker {
  /** Distinguishes a job that was stopped on purpose from a job that hasn't been started yet. */
  hasBeenActive = false;
  private current: TrackedView | undefined;
  private previous: TrackedView | undefined;
  /** The firings that have been matched to a call. `cron` makes a new `Date` for each. */
  private readonly claimed = new WeakSet<Date>();

  /** @param observedAt a time before the job was created. */
  constructor(
    private readonly upSince: number,
    private observedAt = time.wallNow(),
  ) {}

  /** Undefined until a job has been observed. */
  get view(): ScheduleView | undefined {
    return this.current;
  }

  /** Updates the view from the job's current schedule. Returns undefined if the job has no schedule. */
  observe(job: CronJobLike | undefined): Readonly<TrackedView> | undefined {
    if (!isCronTime(job?.cronTime)) return undefined;
    detach(job);
    const schedule = Schedule.of(job.cronTime);
    const [knownSince, now] = [this.observedAt, time.wallNow()];
    this.observedAt = now;
    // The clock was set back.
    if (this.current && now < knownSince) this.current.next = -Infinity;
    if (this.current?.schedule.text === schedule.text) return this.current;
    this.previous = this.current;
    return (this.current = {
      schedule,
      knownSince,
      noticedAt: now,
      upSince: this.upSince,
      next: -Infinity,
      lastStartedTick: 0,
      stoppedAt: 0,
      stoppedTicksUntil: 0,
    });
  }

  /**
   * Like {@link observe}, and notes the ticks that pass while the job is stopped. Call it at each tick.
   * Returns undefined for a job that is stopped or gone.
   */
  observeActive(job: CronJobLike | undefined): ScheduleView | undefined {
    const isActive = job !== undefined && this.observe(job) !== undefined && !isStopped(job);
    const view = this.current;
    if (!view) return undefined;
    const now = time.wallNow();
    const hasPassed = view.next > -Infinity && view.next <= now;
    if (hasPassed) view.last = view.next;
    view.next = this.upcoming(now) ?? Infinity;
    this.hasBeenActive ||= isActive;
    if (isActive) return view;
    view.stoppedAt = now;
    if (hasPassed) view.stoppedTicksUntil = now;
    view.fired = undefined;
    return undefined;
  }

  /** Notes a call for a tick, and returns the view that it belongs to. */
  noteFired(tick: number): ScheduleView | undefined {
    const view = this.current;
    if (view) view.fired = { firstTick: view.fired?.firstTick ?? tick, tick, calledAt: time.wallNow() };
    return view;
  }

  /** Notes that some node has started a tick. The job's schedule may have changed since `view` was current. */
  noteStarted(view: WritableView, tick: number): void {
    view.lastStartedTick = Math.max(view.lastStartedTick, tick);
  }

  /** Clears `view.fired` once the record has reached its tick. */
  noteRecorded(view: WritableView, tick: number): void {
    if (view.fired && view.fired.tick <= tick && tick <= time.wallNow()) view.fired = undefined;
  }

  /** The first tick after a time; undefined if there is none. */
  upcoming(now: number): number | undefined {
    if (!this.current) return undefined;
    const { schedule } = this.current;
    let { next } = this.current;
    // The tick after the last one is known already, and is usually the upcoming one.
    if (next <= now && next > -Infinity) next = schedule.next(next);
    if (next <= now) next = schedule.next(now);
    return next === Infinity ? undefined : next;
  }

  /** Whether a firing was caused only by a clock change, and matches no tick. */
  isExtraFiring(firedAt: number): boolean {
    const view = this.current;
    return (
      view !== undefined && view.schedule.recent(firedAt, view.next) === undefined && view.schedule.isExtra(firedAt)
    );
  }

  /** Attributes the first call after a firing to the job. Returns the time of the firing for that call only. */
  claimFiring(job: CronJobLike | undefined): number | undefined {
    const firing = job && this.observe(job) && lastFiring(job);
    if (!firing || this.claimed.has(firing)) return undefined;
    this.claimed.add(firing);
    this.hasBeenActive = true;
    return firing.getTime();
  }

  /** The job's last firing; undefined if the job doesn't expose it. */
  firingOf(job: CronJobLike | undefined): Firing | undefined {
    const view = this.observe(job);
    if (!job || !view || !exposesFirings(job)) return undefined;
    const firing = lastFiring(job);
    // An earlier firing may have called a task that this one has replaced.
    if (!firing || firing.getTime() <= view.knownSince) return { at: 0, isWithoutCall: false };
    return { at: firing.getTime(), isWithoutCall: !this.claimed.has(firing) && !heldBack.has(firing) };
  }

  /**
   * A call from the job belongs to the tick that the job fired for, however late the call is. Any other call belongs to
   * a tick of the last minute, because that tick must not run twice.
   * @returns undefined if the job has no schedule.
   */
  identifyCall(job: CronJobLike | undefined, firedAt: number | undefined): TaskCall | undefined {
    const view = this.observe(job);
    if (!job || !view) return undefined;
    const now = time.wallNow();
    let fired = firedAt && tickOfFiring(view, firedAt);
    // The caller may have changed the job's schedule since the job fired.
    if (firedAt && this.previous && firedAt <= view.noticedAt) fired ??= tickOfFiring(this.previous, firedAt);
    const tick = fired ?? view.schedule.recent(now, view.next);
    // An old firing may never have called the task, so this call may be unrelated to it.
    const isOwn = firedAt && fired ? now - firedAt < RECENT_TICK_MS : mayBeCalling(job, now) && !firedAt;
    const periodMs = tick && view.schedule.periodAfter(tick);
    return { tick, periodMs, isDirect: !isOwn, isFromSchedule: tick !== undefined && (isOwn || fired !== undefined) };
  }
}

/** Whether a job is stopped. A single-date job that has stopped itself after firing doesn't count. */
export function isStopped(job: CronJobLike): boolean {
  const { cronTime } = job;
  const hasFiredOnce = isCronTime(cronTime) && cronTime.realDate && Number(lastFiring(job)) >= Number(cronTime.source);
  return (job.isActive ?? job.running) === false && !hasFiredOnce;
}

/**
 * A job that is behind can fire twice at once. If a job doesn't expose when it fired, any call is assumed to come from
 * it.
 */
function mayBeCalling(job: CronJobLike, now: number): boolean {
  return !exposesFirings(job) || now - (lastFiring(job)?.getTime() ?? 0) < DOUBLE_FIRING_MS;
}

function exposesFirings(job: CronJobLike): boolean {
  return job.lastDate !== undefined;
}

/** When a job last fired. `cron` makes a new `Date` each time. */
export function lastFiring(job: CronJobLike): Date | null | undefined {
  return job.lastDate?.();
}

/**
 * The schedule of a job; undefined if there is no job.
 * @throws LockArgumentError if its `cronTime` has an unknown shape, as before version 2.3 of `cron`.
 */
export function requireReadable(job: CronJobLike | undefined, called: string): Schedule | undefined {
  // The `this` of a guarded method may only resemble a job.
  if (!isObject(job?.cronTime)) return undefined;
  if (isCronTime(job.cronTime)) return Schedule.of(job.cronTime);
  throw new LockArgumentError(
    `${called}: this version of cron has no CronTime.getNextDateFrom, so several nodes could run the same tick. ` +
      'Use cron 2.3 or later, or update nestjs-redis-lock.',
    called,
  );
}

/**
 * Finds the tick that a firing belongs to. A tick from before the job had this schedule doesn't count: `runOnInit`
 * fires a job too.
 */
function tickOfFiring({ schedule, knownSince, next, last }: TrackedView, firedAt: number): number | undefined {
  const after = Math.min(knownSince, firedAt - STARTUP_FIRING_MS);
  const tick = schedule.recent(firedAt, next <= firedAt ? next : last) ?? schedule.last(after, firedAt);
  return tick !== undefined && tick > after ? tick : undefined;
}

/**
 * A timer runs in the context that set it. So a job that is started or given a new time inside a lock would fire inside
 * that lock, and its runs would re-enter it. `SchedulerRegistry` wraps the same method. The wrapper also notes
 * the firings that are {@link heldBack}.
 */
function detach(job: CronJobLike): void {
  const fire: unknown = Reflect.get(job, 'fireOnTick');
  if (typeof fire !== 'function' || detached.has(job)) return;
  detached.add(job);
  const fireOutside = (...args: unknown[]): unknown => {
    const firing = job.waitForCompletion && job.isCallbackRunning && lastFiring(job);
    if (firing) heldBack.add(firing);
    return runOutsideContext((): unknown => fire.apply(job, args));
  };
  Reflect.set(job, 'fireOnTick', fireOutside);
}
