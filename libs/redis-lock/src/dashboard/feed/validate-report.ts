import { TASK_PREFIX } from '../../client/tasks/data/task-keys.js';
import type { Report } from '../reporting/messages.js';
import { mergeHotKeys } from '../reporting/hot-key-log.js';
import { sumByTemplate } from './activity-totals.js';
import { toProcessRows } from './process-rows.js';
import { mergeTaskRows } from './task-rows.js';

/**
 * Whether a page can show a report. Any Redis client may publish anything, and one bad report must not break the rest.
 */
export function isValidReport(report: Report): boolean {
  try {
    JSON.stringify([toProcessRows([], [report]), mergeTaskRows(new Map(), [report]), mergeHotKeys(report.hotKeys)]);
    sumByTemplate(report.points);
    if (!report.tasks.every(({ key }) => key.startsWith(TASK_PREFIX))) return false;
    return Object.values(report.events).every((events) => events.every(({ at }) => typeof at === 'number'));
  } catch {
    return false;
  }
}
