import type { Attributes, BatchObservableResult } from '@opentelemetry/api';
import type { LockErrorCode } from '../shared/lock.errors.js';
import type { TaskHistory, TaskProblemCount, TaskRun } from '../shared/telemetry.js';
import { time } from '../shared/time.js';
import type { Instruments } from './instruments.js';
import { Count, SeriesMap } from './series.js';

/** Why tasks are skipped. */
const SKIP_CODES: readonly LockErrorCode[] = ['LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_UNAVAILABLE', 'LOCK_SHUTDOWN'];

/** The metrics of one scheduled task. Its counters start at 0, which alerts on an increase need. */
export class TaskSeries {
  private readonly runs: SeriesMap<Count>;
  private readonly problems: Record<TaskProblemCount['kind'], Count>;
  /** In ms since 1970. */
  private lastSuccess: number | undefined;
  private pausedUntil = 0;
  /** The SDK keeps exporting a series that is no longer observed, so a removal needs a gauge of its own. */
  private isRemoved = false;

  constructor(
    private readonly instruments: Instruments,
    private readonly attributes: Attributes,
  ) {
    this.runs = new SeriesMap(attributes, (own) => new Count(instruments.taskRuns, own));
    for (const outcome of ['run', 'failed'] as const) this.runsOf({ outcome });
    this.runsOf({ outcome: 'failed', retry: true });
    for (const code of SKIP_CODES) this.runsOf({ outcome: 'skipped', code });
    const count = (reason: string): Count => new Count(instruments.taskProblems, { ...attributes, reason });
    this.problems = { missed: count('missed'), abandoned: count('abandoned'), exhausted: count('exhausted') };
  }

  onDue(run: TaskRun): void {
    this.runsOf(run).value++;
    this.isRemoved = false;
  }

  onDefined(): void {
    this.isRemoved = false;
  }

  onRemoved(): void {
    this.isRemoved = true;
  }

  onProblem({ kind, count }: TaskProblemCount): void {
    this.problems[kind].value += count;
  }

  onRecord({ lastSuccess, pausedUntil = 0 }: TaskHistory): void {
    // A store that is full may have refused a later success of this node.
    if (lastSuccess !== undefined) this.lastSuccess = Math.max(lastSuccess, this.lastSuccess ?? 0);
    this.pausedUntil = pausedUntil;
  }

  observe(result: BatchObservableResult): void {
    for (const count of [...this.runs.values(), ...Object.values(this.problems)]) count.observe(result);
    result.observe(this.instruments.taskPaused, Number(this.pausedUntil > time.wallNow()), this.attributes);
    result.observe(this.instruments.taskRemoved, Number(this.isRemoved), this.attributes);
    if (this.lastSuccess === undefined) return;
    result.observe(this.instruments.taskLastSuccess, this.lastSuccess / 1_000, this.attributes);
  }

  private runsOf({ outcome, code, retry }: Omit<TaskRun, 'template'>): Count {
    if (retry) return this.runs.of('retry', () => ({ outcome, retry }));
    return this.runs.of(code ?? outcome, () => ({ outcome, ...(code !== undefined && { code }) }));
  }
}
