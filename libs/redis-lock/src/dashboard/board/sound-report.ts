import { TASK_PREFIX } from '../../client/tasks/task-keys.js';
import type { Report } from '../reporting/messages.js';
import { addedUp as addedUpKeys } from '../reporting/hot-key-log.js';
import { addedUp } from './activity-view.js';
import { processesOf } from './process-rows.js';
import { tasksOf } from './task-rows.js';

/** Whether a page can show a report. Whoever may publish can send anything, and one report must not spoil the rest. */
export function isSound(report: Report): boolean {
  try {
    JSON.stringify([processesOf([], [report]), tasksOf(new Map(), [report]), addedUpKeys(report.hotKeys)]);
    addedUp(report.points);
    if (!report.tasks.every(({ key }) => key.startsWith(TASK_PREFIX))) return false;
    return Object.values(report.events).every((events) => events.every(({ at }) => typeof at === 'number'));
  } catch {
    return false;
  }
}
