import type { TraceStore } from '../../store/lock-store.js';
import type { TaskRow, TaskRun } from '../frames.js';
import { KEPT_MS, KEPT_RUNS, parseHistory } from '../../client/tasks/task-record.js';
import type { TaskHistory } from '../../shared/telemetry.js';

/** How many tasks are remembered. Their names may come from the data of an application. */
const TASKS = 200;

/** The shortest time between two writes about one task, in ms. One that runs so often soon runs again. */
const WRITTEN_EVERY_MS = 60_000;

type Run = { -readonly [Name in keyof TaskRun]: TaskRun[Name] };

interface Log {
  runs: Run[];
  skipped: TaskRow['skipped'];
  writtenAt: number;
  lastSuccess?: number | undefined;
  record?: TaskHistory;
}

/** Remembers the last runs of the scheduled tasks, also after the processes that ran them are gone. */
export class TaskLog {
  private readonly byKey = new Map<string, Log>();

  constructor(
    private readonly where: Pick<TaskRun, 'host' | 'pid'>,
    private readonly store: TraceStore,
  ) {}

  /** There is such a task, which may not have run in this process yet. */
  async knows(key: string): Promise<void> {
    const log = this.of(key);
    const text = await this.store.readTrace?.(`${key}:runs`);
    log.runs = latestOf([...log.runs, ...(parseHistory(text)?.runs ?? [])], KEPT_RUNS);
    log.lastSuccess ??= parseHistory(text)?.lastSuccess;
  }

  /** The task keeps its own record, which takes the place of this log. */
  recorded(history: TaskHistory): void {
    this.of(history.template).record = history;
  }

  /** A run has begun. Returns what to call when it's over. */
  begins(key: string): () => void {
    const log = this.of(key);
    const run: Run = { at: Date.now(), failed: false, ...this.where };
    log.runs = latestOf([run, ...log.runs], KEPT_RUNS);
    return () => {
      run.ms = Date.now() - run.at;
      if (!run.failed) log.lastSuccess = run.at + run.ms;
      if (!log.record) this.keep(key, log);
    };
  }

  /** The run that is about to end has failed. */
  failed(key: string): void {
    const [run] = this.of(key).runs;
    if (run) run.failed = true;
  }

  skipped(key: string, code: string): void {
    this.of(key).skipped = [{ at: Date.now(), code, ...this.where }];
  }

  rows(): TaskRow[] {
    return [...this.byKey].map(([key, log]) => {
      const { runs, lastSuccess } = log.record ?? log;
      return { key, runs, skipped: log.skipped, lastSuccess, missed: log.record?.missed };
    });
  }

  /** If that fails, the run is remembered in this process only. */
  private keep(key: string, log: Log): void {
    if (Date.now() - log.writtenAt < WRITTEN_EVERY_MS) return;
    log.writtenAt = Date.now();
    const text = JSON.stringify(log.runs);
    this.store.keepTrace?.({ key: `${key}:runs`, text, keepMs: KEPT_MS }).catch(() => undefined);
  }

  private of(key: string): Log {
    let log = this.byKey.get(key);
    if (log) return log;
    log = { runs: [], skipped: [], writtenAt: 0 };
    this.byKey.set(key, log);
    const { value } = this.byKey.keys().next();
    if (this.byKey.size > TASKS && value !== undefined) this.byKey.delete(value);
    return log;
  }
}

/** The latest runs, each of them once: several processes remember the same ones. */
export function latestOf<Run extends TaskRun>(runs: readonly Run[], count: number): Run[] {
  // A process may not have heard yet that a run is over.
  const isOver = (run: Run): number => Number(run.ms !== undefined || run.failed);
  const overLast = [...runs].sort((one, other) => isOver(one) - isOver(other));
  const unique = new Map(overLast.map((run) => [`${run.at} ${run.host} ${run.pid}`, run]));
  return [...unique.values()].sort((one, other) => other.at - one.at).slice(0, count);
}
