import { time } from '../../../shared/time.js';
import { isStopped, type JobTracker } from './job-tracker.js';
import type { TaskState } from '../data/task-state.js';
import type { Declared } from '../data/task-record.js';
import { WATCH_OTHER_SCHEDULE_MS } from '../data/durations.js';
import { otherSchedulesDue } from '../rules/next-check.js';
import { nextDueAt } from '../data/tick-timing.js';
import type { TaskSource } from '../task-definition.js';

/** Describes the schedule that this node declares for a task, and tracks when those of other nodes are due. */
export class ScheduleDeclaration {
  /** When each stored schedule that this node doesn't follow expects its next run. */
  private readonly expected = new Map<string, number>();
  /** This node's last declaration while another schedule was in use. Other nodes check again when its run is due. */
  private lastDeclared: Declared | undefined;

  constructor(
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
    const previous = this.lastDeclared;
    const own = this.expected.size > 0 ? this.active() : undefined;
    if (!own) return false;
    this.lastDeclared = own;
    if (!previous || previous.schedule !== own.schedule) return true;
    return own.at > (nextDueAt(previous) ?? Infinity) + WATCH_OTHER_SCHEDULE_MS / 2;
  }

  private isStarted(): boolean {
    const job = this.source.job();
    return job !== undefined && this.job.observe(job) !== undefined && !isStopped(job);
  }
}
