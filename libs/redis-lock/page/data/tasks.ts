import type { TaskRow } from '../../src/dashboard/frames.js';

/** The name of a task, as code and the command line take it: its key without `scheduler:`. */
export const nameOf = ({ key }: TaskRow): string => key.slice(key.indexOf(':') + 1);

/** Whether a task is shown as trouble. */
export const isFailing = ({ health }: TaskRow): boolean =>
  ['overdue', 'failed', 'missed', 'overrunning'].includes(health.state);

/** Whether a task isn't simply following its schedule. */
export const isNotable = ({ health }: TaskRow): boolean => !['ok', 'running'].includes(health.state);

/** Failing tasks first, then other notable ones, and by name within each group. */
export function byUrgency(rows: Iterable<TaskRow>): TaskRow[] {
  const ranked = [...rows].map((row) => ({ row, rank: isFailing(row) ? 0 : isNotable(row) ? 1 : 2 }));
  return ranked.sort((a, b) => a.rank - b.rank || (a.row.key < b.row.key ? -1 : 1)).map(({ row }) => row);
}
