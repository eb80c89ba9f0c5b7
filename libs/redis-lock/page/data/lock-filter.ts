import type { Holder, LockRow } from '../../src/dashboard/frames.js';
import { fitsTemplate } from '../../src/dashboard/templates.js';

/**
 * The rows that match a filter. A process's ID and displayed name must match as a whole, or `id` or a short number
 * would find every lock.
 */
export function filterLocks(
  rows: readonly LockRow[],
  filter: string,
  nameOf: (holder: Holder) => string,
): readonly LockRow[] {
  const wanted = filter.trim().toLowerCase();
  if (wanted === '') return rows;
  const contains = (words: string | undefined): boolean => words?.toLowerCase().includes(wanted) ?? false;
  const isHolder = (holder: Holder): boolean =>
    contains(holder.host) ||
    holder.pid?.toString() === wanted.replace(/^pid /, '') ||
    nameOf(holder).toLowerCase() === wanted;
  return rows.filter(
    ({ key, template, holders }) =>
      contains(key) || contains(template) || holders.some(isHolder) || fitsTemplate(key.toLowerCase(), wanted),
  );
}
