import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { TaskRow } from '../../src/dashboard/frames.js';
import { byUrgency, nameOf } from '../data/tasks.js';
import { text } from '../texts/index.js';
import { filterBox } from './filter-box.js';
import { placeholder } from './labels-and-links.js';
import { table, type Column } from './table.js';
import { taskRow } from './task-row.js';
import { knowsTasks, type Ui } from './ui.js';

/** Limits the rows, so that the browser stays fast however many tasks there are. */
const PAGE_SIZE = 100;

let rowLimit = PAGE_SIZE;

/** The scheduled tasks, first those that need attention. */
export function tasksView(ui: Ui): TemplateResult {
  const { setup, tasks, areTasksLoading } = ui.state;
  const heading = html`<h1 id="tasks">${text.scheduledTasks}</h1>`;
  if (!setup) return html`${heading}${placeholder(text.loading)}`;
  const notes = [!setup.keepsTaskRecords && text.noRecords, !knowsTasks(ui) && text.unknownTasks]
    .filter(Boolean)
    .map((words) => html`<p class="muted">${words}</p>`);
  if (tasks.size === 0) {
    const why = areTasksLoading ? text.findingTasks : text.noTasks;
    return html`${heading}${notes}${knowsTasks(ui) ? placeholder(why) : nothing}`;
  }
  const wanted = ui.route.filter.trim();
  const matches = [...tasks.values()].filter((row) => nameOf(row).toLowerCase().includes(wanted.toLowerCase()));
  const exact = matches.find((row) => nameOf(row) === wanted);
  const found = byUrgency(matches).toSorted((a, b) => Number(b === exact) - Number(a === exact));
  const filtered = { label: text.filterTasks, found: found.length, all: tasks.size, findExact: () => exact?.key };
  return html`${heading} ${notes} ${filterBox(ui, filtered)} ${taskTable(found.slice(0, rowLimit), ui)}
  ${found.length === 0 ? placeholder(text.noTaskMatch) : nothing}
  ${found.length > rowLimit ? html`<button type="button" @click=${() => showMore(ui)}>${text.showMoreTasks}</button>` : nothing}
  ${setup.taskActions ? nothing : html`<p class="muted hint">${text.tasksReadOnly}</p>`}`;
}

/** A table of tasks, which is named by the element with the id `tasks`. */
export function taskTable(rows: readonly TaskRow[], ui: Ui): TemplateResult {
  const columns = [text.task, text.nextTick, text.lastRun, text.lastSuccess, text.skippedBy, text.earlier];
  const lines = repeat(
    rows,
    ({ key }) => key,
    (row) => taskRow(row, ui),
  );
  return table(
    `tasks stacked ${knowsTasks(ui) ? '' : 'stale'}`,
    'tasks',
    columns.map((heading): Column => [heading]),
    lines,
  );
}

function showMore(ui: Ui): void {
  rowLimit += PAGE_SIZE;
  ui.redraw();
}
