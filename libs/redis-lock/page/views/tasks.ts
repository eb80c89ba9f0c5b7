import { html, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { TaskRow, TaskRun } from '../../src/dashboard/frames.js';
import { age, time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { keyLink, nothingHere, processName } from './parts.js';
import type { Ui } from './ui.js';

/** When each scheduled task has run, and where it was skipped. */
export function tasksView({ known, now }: Ui): TemplateResult {
  const heading = html`<h1 id="tasks">${text.scheduledTasks}</h1>`;
  if (!known.setup) return html`${heading}${nothingHere(text.loading)}`;
  if (known.tasks.length === 0) return html`${heading}${nothingHere(text.noTasks)}`;
  return html`${heading}
    <table class="tasks" role="table" aria-labelledby="tasks">
      <thead role="rowgroup">
        <tr role="row">
          <th scope="col" role="columnheader">${text.task}</th>
          <th scope="col" role="columnheader">${text.lastRun}</th>
          <th scope="col" role="columnheader">${text.result}</th>
          <th scope="col" role="columnheader" class="wide">${text.lastSuccess}</th>
          <th scope="col" role="columnheader" class="wide">${text.skippedBy}</th>
          <th scope="col" role="columnheader" class="wide">${text.earlier}</th>
        </tr>
      </thead>
      <tbody role="rowgroup">
        ${repeat(
          known.tasks,
          ({ key }) => key,
          (row) => taskRow(row, now),
        )}
      </tbody>
    </table>`;
}

function taskRow(
  { key, runs: [last, ...earlier], skipped, lastSuccess, missed }: TaskRow,
  now: number,
): TemplateResult {
  const isBehind = missed !== undefined && missed.tick > (lastSuccess ?? 0);
  return html`<tr role="row" class=${last?.failed || isBehind ? 'trouble' : ''}>
    <th scope="row" role="rowheader">${keyLink(key)}</th>
    <td role="cell">
      ${last ? time(last.at) : '–'}<span class="second">${last ? age(now - last.at) : undefined}</span>
    </td>
    <td role="cell">
      ${last ? result(last, now) : undefined}
      <span class="second"><bdi>${last ? processName(last) : undefined}</bdi></span>
    </td>
    <td role="cell" class="below">
      <span class="name">${text.lastSuccess}</span>
      <ul class="keys">
        <li>${lastSuccess ? html`${time(lastSuccess)}<span class="second">${age(now - lastSuccess)}</span>` : '–'}</li>
        ${missed && html`<li class=${isBehind ? '' : 'runs'}>⚠ ${text.missed(missed.count, time(missed.tick))}</li>`}
      </ul>
    </td>
    <td role="cell" class="below">
      <span class="name">${text.skippedBy}</span>
      <ul class="keys">
        ${[...Map.groupBy(skipped, ({ code }) => code)].map(
          ([code, nodes]) =>
            html`<li>
              <bdi>${nodes.map(processName).join(', ')}</bdi>
              <span class="second">${code === 'LOCK_BUSY' ? text.elsewhere : code}</span>
            </li>`,
        )}
      </ul>
    </td>
    <td role="cell" class="below">
      <span class="name">${text.earlier}</span>
      <ul class="runs">
        ${earlier.map((run) => html`<li title=${processName(run)}>${time(run.at)} ${result(run, now)}</li>`)}
      </ul>
    </td>
  </tr>`;
}

function result(run: TaskRun, now: number): string {
  const { attempt = 1, exhausted } = run;
  return [outcome(run, now), attempt > 1 && text.attempt(attempt), exhausted && text.exhausted]
    .filter(Boolean)
    .join(' · ');
}

function outcome({ at, ms, failed, abandoned }: TaskRun, now: number): string {
  if (abandoned) return `⚠ ${text.abandoned}`;
  if (ms === undefined) return text.running(age(now - at));
  return failed ? `⚠ ${text.failed(ms)}` : text.ran(ms);
}
