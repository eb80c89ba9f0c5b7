import type { LockRow } from '../../src/dashboard/frames.js';
import { fitsTemplate } from '../../src/dashboard/templates.js';
import { matchesGlob } from '../../src/shared/glob.js';

type Process = LockRow['waitingProcesses'][number];

/**
 * The rows that match a filter. A process's ID and its names, on the page and on the command line, must match as a
 * whole, or `id` or a short number would find every lock.
 */
export function filterLocks(
  rows: readonly LockRow[],
  filter: string,
  nameOf: (process: Process) => string,
): readonly LockRow[] {
  const wanted = filter.trim().toLowerCase();
  if (wanted === '') return rows;
  const contains = (words: string | undefined): boolean => words?.toLowerCase().includes(wanted) ?? false;
  const isWanted = (process: Process): boolean =>
    contains(process.host) ||
    process.pid?.toString() === wanted.replace(/^pid /, '') ||
    [nameOf(process), `${process.host}:${process.pid}`].some((name) => name.toLowerCase() === wanted);
  return rows.filter(
    ({ key, template, holders, waitingProcesses }) =>
      contains(key) ||
      contains(template) ||
      [...holders, ...waitingProcesses].some(isWanted) ||
      fitsTemplate(key.toLowerCase(), wanted) ||
      matchesGlob(key.toLowerCase(), wanted),
  );
}
