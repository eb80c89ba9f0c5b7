import type { Warnings } from '../../../shared/warnings.js';
import type { Declared } from '../data/task-record.js';
import type { JobTracker } from './job-tracker.js';
import type { ScheduleDeclaration } from './schedule-declaration.js';

/** A node warns once it has found a different schedule in the store at this many of its own ticks. */
const DISAGREEMENTS_BEFORE_WARNING = 3;

/**
 * How long a task may have two schedules or two methods, in ms. A rolling deployment that changes one has finished by
 * then.
 */
const DEPLOYMENT_MS = 10 * 60_000;

/** Notices that nodes have different schedules or methods under one task's name. */
export class ScheduleConflict {
  private calls = 0;
  /** For this node's current `schedule`. It counts once per call, however often the store is read. */
  private disagreement: { schedule: string; since: number; count: number; lastCountedCall: number } | undefined;

  constructor(
    private readonly warnings: Warnings,
    private readonly name: string,
    private readonly declaration: ScheduleDeclaration,
    private readonly job: JobTracker,
  ) {}

  /** Notes that the scheduler has called the task on this node. */
  countCall(): void {
    this.calls++;
  }

  /** Warns if other nodes keep declaring a different schedule or method. */
  compare(theirs: Declared | undefined): void {
    if (theirs?.schedule === undefined || this.calls === 0) return;
    const { at, schedule, called: method } = this.declaration.own();
    if (schedule === undefined) return;
    const isOtherMethod = theirs.called !== undefined && theirs.called !== method;
    const isOtherSchedule = schedule !== theirs.schedule && !this.hasSameNextTick(theirs);
    if (!isOtherMethod && !isOtherSchedule) return;
    if (this.disagreement?.schedule !== schedule)
      this.disagreement = { schedule, since: at, count: 0, lastCountedCall: 0 };
    const { disagreement } = this;
    if (disagreement.lastCountedCall === this.calls) return;
    disagreement.lastCountedCall = this.calls;
    const mayBeDeployment = !(isOtherMethod && isOtherSchedule) && at - disagreement.since < DEPLOYMENT_MS;
    if (++disagreement.count < DISAGREEMENTS_BEFORE_WARNING || mayBeDeployment) return;
    this.warnings.warn(
      'TASK_SCHEDULES_DIFFER',
      `Nodes disagree about the task "${this.name}": ${method} has "${schedule}" here, and ` +
        `${theirs.called ?? 'another node'} has "${theirs.schedule}". Each node skips ticks that the other has ` +
        'taken, or runs them a second time. Give each task its own name, and set "timeZone". If another application ' +
        `shares this "prefix", leave this application's prefix as it is. Stop all of the other application's nodes, ` +
        'and change the prefix there. The other application then loses its stored results and task records.',
      { once: `${this.name} ${schedule}` },
    );
  }

  /** Two texts can mean one schedule: `* * * * *` has the same ticks in all time zones. */
  private hasSameNextTick({ at, nextTick }: Declared): boolean {
    const ownTick = this.job.view?.schedule.next(at);
    return ownTick !== undefined && ownTick === nextTick;
  }
}
