import { isDeepStrictEqual } from 'node:util';
import type { Activity, ActivityPoint, Frame, LockRow, ProcessRow, TaskRow } from '../frames.js';
import { TIMING } from './activity-totals.js';

/** What the pages should show now. */
export interface DashboardState {
  /** Undefined until the first scan. An unchanged lock has the same row object as before. */
  readonly rows: ReadonlyMap<string, LockRow> | undefined;
  readonly more: boolean;
  /** All retained points, the oldest first. An unchanged point is the same object as before. */
  readonly points: readonly ActivityPoint[];
  readonly summary: Pick<Activity, 'templates' | 'hotKeys' | 'completeSince'>;
  readonly processes: readonly ProcessRow[];
  /** By key. */
  readonly tasks: ReadonlyMap<string, TaskRow>;
  readonly areTasksLoading: boolean;
  readonly status: Required<Pick<Frame, 'listing' | 'problems' | 'deaf'>>;
}

/** Remembers the state that the pages have received, and builds full frames for new pages and diffs for the others. */
export class FrameBuilder {
  private state: DashboardState | undefined;
  private rows: ReadonlyMap<string, LockRow> = new Map();
  private lastJson: Partial<Record<keyof DashboardState, string>> = {};

  /** The whole state, for a page that has just connected. */
  fullFrame(): Omit<Frame, 'now'> {
    if (!this.state) return {};
    const { rows, more, points, summary, processes, tasks, areTasksLoading, status } = this.state;
    return {
      ...(rows && { locks: { all: true, changed: [...rows.values()], gone: [], more } }),
      activity: { ...TIMING, all: true, points, ...summary },
      processes,
      tasks: [...tasks.values()],
      taskList: { all: true, gone: [], isLoading: areTasksLoading },
      ...status,
    };
  }

  /** Stores a new state, and returns what has changed since the previous one. */
  update(state: DashboardState): Omit<Frame, 'now'> {
    const { rows, more, summary, processes, status } = state;
    const hadMore = this.state?.more ?? false;
    const all = !this.state;
    const points = this.pointChanges(state);
    const taskChanges = this.taskChanges(state);
    this.state = state;
    const [changed, gone] = this.diffRows(rows ?? new Map<string, LockRow>());
    const hasActivity = this.hasChanged('summary', summary) || points.length > 0;
    return {
      ...(changed.length + gone.length > 0 || more !== hadMore ? { locks: { all: false, changed, gone, more } } : {}),
      ...(hasActivity && { activity: { ...TIMING, all, points, ...summary } }),
      ...(this.hasChanged('processes', processes) && { processes }),
      ...taskChanges,
      ...(this.hasChanged('status', status) && status),
    };
  }

  /** The first point that is new or has changed, and all after it. */
  private pointChanges({ points }: DashboardState): readonly ActivityPoint[] {
    const sent = new Set(this.state?.points);
    const first = points.findIndex((point) => !sent.has(point));
    return first < 0 ? [] : points.slice(first);
  }

  private taskChanges({ tasks, areTasksLoading: isLoading }: DashboardState): Pick<Frame, 'tasks' | 'taskList'> {
    const before = this.state?.tasks;
    const changed = [...tasks.values()].filter((row) => !isDeepStrictEqual(row, before?.get(row.key)));
    const gone = [...(before?.keys() ?? [])].filter((key) => !tasks.has(key));
    if (changed.length + gone.length === 0 && isLoading === this.state?.areTasksLoading) return {};
    return { tasks: changed, taskList: { all: !before, gone, isLoading } };
  }

  private diffRows(rows: ReadonlyMap<string, LockRow>): [changed: LockRow[], gone: string[]] {
    const changed = [...rows.values()].filter((row) => this.rows.get(row.key) !== row);
    const gone = [...this.rows.keys()].filter((key) => !rows.has(key));
    this.rows = new Map(rows);
    return [changed, gone];
  }

  private hasChanged(name: keyof DashboardState, value: unknown): boolean {
    const text = JSON.stringify(value);
    if (this.lastJson[name] === text) return false;
    this.lastJson[name] = text;
    return true;
  }
}
