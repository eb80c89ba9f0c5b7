import { time } from '../../shared/time.js';
import type { Warnings } from '../../shared/warnings.js';
import { isStopped, type JobTracker } from './job-tracker.js';
import type { TaskState } from './data/task-state.js';
import type { Declared } from './data/task-record.js';
import { WATCH_OTHER_SCHEDULE_MS } from './data/durations.js';
import { otherSchedulesDue } from './rules/next-check.js';
import { nextDueAt } from './data/tick-timing.js';
import type { TaskSource } from './task-definition.js';

/** A node warns once it has found a different schedule in the store at this many of its own ticks. */
const DISAGREEMENTS_BEFORE_WARNING = 3;

/**
 * How long a task may have two schedules or two methods, in ms. A rolling deployment that changes one has finished by
 * then.
 */
const DEPLOYMENT_MS = 10 * 60_000;

/** Describes the schedule that this node declares for a task, and compares it with those of other nodes. */
export class ScheduleDeclaration {
  private calls = 0;
  /** When each stored schedule that this node doesn't follow expects its next run. */
  private readonly expected = new Map<string, number>();
  /** This node's last declaration while another schedule was in use. Other nodes check again when its run is due. */
  private told: Declared | undefined;
  private disagreement: { schedule: string; since: number; count: number; atCall: number } | undefined;

  constructor(
    private readonly warnings: Warnings,
    private readonly name: string,
    private readonly source: TaskSource,
    private readonly job: JobTracker,
  ) {}

  own(at = time.wallNow()): Declared {
    const { called, intervalMs } = this.source;
    if (intervalMs !== undefined) return { at, called, schedule: `every ${intervalMs} ms` };
    const nextTick = this.isStarted() ? this.job.upcoming(at) : undefined;
    return { at, called, schedule: this.job.view?.schedule.text, nextTick };
  }

  /** Like {@link own}, but undefined unless this node follows a schedule. */
  active(): Declared | undefined {
    return this.isStarted() || this.source.intervalMs !== undefined ? this.own() : undefined;
  }

  /** Whether to replace the stored declaration. A node that follows no schedule only adds what is missing. */
  isNewerThan(stored: Declared | undefined, at: number): boolean {
    const { schedule, nextTick = 0 } = this.own(at);
    if (stored?.schedule === undefined) return !stored || schedule !== undefined;
    return this.active() !== undefined && (schedule !== stored.schedule || nextTick > (stored.nextTick ?? 0));
  }

  /** Notes that the scheduler has called the task on this node. */
  countCall(): void {
    this.calls++;
  }

  /** Notes when other schedules expect a run. Call it after every read of the state. */
  noteExpected(state: TaskState): void {
    const own = this.active();
    if (!own) this.expected.clear();
    const due = otherSchedulesDue(state, { own, hasBeenActive: this.job.hasBeenActive }, time.wallNow());
    for (const [schedule, at] of due) this.expected.set(schedule, at);
    this.expected.delete(own?.schedule ?? '');
  }

  /** The earliest time at which another schedule is due. A past time counts for as long as its schedule is watched. */
  otherDueAt(): number {
    for (const [schedule, at] of this.expected)
      if (at + WATCH_OTHER_SCHEDULE_MS < time.wallNow()) this.expected.delete(schedule);
    return Math.min(...this.expected.values());
  }

  /**
   * Call it after each write. Returns whether to notify the nodes on another schedule, which may sleep until their own
   * tick. Notifying them every time would make two nodes answer each other forever, so this returns true only if they
   * may have stopped watching.
   */
  noteDeclared(): boolean {
    const { told } = this;
    const own = this.expected.size > 0 ? this.active() : undefined;
    if (!own) return false;
    this.told = own;
    return (
      !told || told.schedule !== own.schedule || own.at > (nextDueAt(told) ?? Infinity) + WATCH_OTHER_SCHEDULE_MS / 2
    );
  }

  /** Warns if other nodes keep declaring a different schedule or method. */
  compare(theirs: Declared | undefined): void {
    if (theirs?.schedule === undefined || this.calls === 0) return;
    const { at, schedule, called } = this.own();
    if (schedule === undefined) return;
    const isOtherCode = theirs.called !== undefined && theirs.called !== called;
    // `* * * * *` has the same ticks in all time zones.
    const isOtherSchedule =
      schedule !== theirs.schedule && (theirs.nextTick ?? NaN) !== this.job.view?.schedule.next(theirs.at);
    if (!isOtherCode && !isOtherSchedule) return;
    if (this.disagreement?.schedule !== schedule) this.disagreement = { schedule, since: at, count: 0, atCall: 0 };
    const { disagreement } = this;
    if (disagreement.atCall === this.calls) return;
    disagreement.atCall = this.calls;
    const mayBeDeployment = !(isOtherCode && isOtherSchedule) && at - disagreement.since < DEPLOYMENT_MS;
    if (++disagreement.count < DISAGREEMENTS_BEFORE_WARNING || mayBeDeployment) return;
    this.warnings.warn(
      'TASK_SCHEDULES_DIFFER',
      `Nodes disagree about the task "${this.name}": ${called} has "${schedule}" here, and ` +
        `${theirs.called ?? 'another node'} has "${theirs.schedule}". Each loses ticks to the other, or runs them a second time. ` +
        'Give each task its own name, and set "timeZone". If another application shares this "prefix", keep it here. ' +
        "Stop all of that application's nodes, and change it there, which loses its stored results and task records.",
      { once: `${this.name} ${schedule}` },
    );
  }

  private isStarted(): boolean {
    const job = this.source.job();
    return job !== undefined && this.job.observe(job) !== undefined && !isStopped(job);
  }
}
