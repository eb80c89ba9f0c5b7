import type { TaskRow } from '../../src/dashboard/frames.js';
import { currentFailure, isBehind } from '../../src/dashboard/task-state.js';

/** The name of a task, as code and the command line take it: its key without `scheduler:`. */
export const nameOf = ({ key }: TaskRow): string => key.slice(key.indexOf(':') + 1);

/** Whether the last run failed or the last tick was missed. */
export const isFailing = (row: TaskRow): boolean => currentFailure(row) !== undefined || isBehind(row);

/** Failing tasks first, then paused ones, and by name within each group. */
export function byUrgency(rows: Iterable<TaskRow>): TaskRow[] {
  const ranked = [...rows].map((row) => ({ row, rank: isFailing(row) ? 0 : row.pause ? 1 : 2 }));
  return ranked.sort((a, b) => a.rank - b.rank || (a.row.key < b.row.key ? -1 : 1)).map(({ row }) => row);
}
