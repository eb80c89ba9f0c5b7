import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import type { TaskRow } from '../../src/dashboard/frames.js';
import type { RecordedRun } from '../../src/shared/task-status.js';
import { printable } from '../../src/shared/printable.js';
import { hrefOfLock } from '../data/route.js';
import { isFailing, isNotable, nameOf } from '../data/tasks.js';
import { age, time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { openDialog, outcomeFor } from './dialog.js';
import { actorName, untrusted, processName } from './labels-and-links.js';
import { cell } from './table.js';
import { pauseConfirmation, resumeConfirmation, runConfirmation } from './task-dialogs.js';
import { knowsTasks, type Ui } from './ui.js';

type Pause = NonNullable<TaskRow['pause']>;
type Content = TemplateResult | typeof nothing;
/** Undefined while the tasks can't be read, since a run may have ended and ticks may have passed. */
type Now = number | undefined;

const CONFIRMATIONS = { run: runConfirmation, pause: pauseConfirmation, resume: resumeConfirmation };

/** A row of the list of tasks. */
export function taskRow(row: TaskRow, ui: Ui): TemplateResult {
  const now = knowsTasks(ui) ? ui.now : undefined;
  return html`<tr role="row" class=${isFailing(row) ? 'trouble' : isNotable(row) ? 'paused' : ''}>
    <th scope="row" role="rowheader">
      <a class="key" href=${hrefOfLock(row.key)}>${untrusted(nameOf(row))}</a>
      ${row.schedule ? note(untrusted(scheduleText(row.schedule))) : nothing}
      ${ui.state.setup?.taskActions ? buttons(row, ui) : nothing}
    </th>
    ${cell(text.nextTick, next(row, now))} ${cell(text.lastRun, lastRun(row, now))}
    ${cell(text.lastSuccess, success(row, now))} ${cell(text.skippedBy, skips(row))}
    ${cell(text.earlier, earlier(row, ui.route.view === 'lock'))}
  </tr>`;
}

const note = (content: unknown): TemplateResult => html`<span class="second">${content}</span>`;

/** A cron expression has no words, but an interval does. */
function scheduleText(schedule: string): string {
  const ms = /^every (\d+) ms$/.exec(schedule)?.[1];
  return ms === undefined ? schedule : text.every(ms);
}

function buttons(row: TaskRow, { state, redraw }: Ui): TemplateResult {
  const name = nameOf(row);
  const button = (action: keyof typeof CONFIRMATIONS) =>
    html`<button
      type="button"
      aria-label=${text[action].buttonFor(printable(name))}
      @click=${() => openDialog(CONFIRMATIONS[action](row), redraw)}
    >
      ${text[action].button}
    </button>`;
  return html`<div class="action">
      ${button('run')} ${state.setup?.keepsTaskRecords ? button(row.pause ? 'resume' : 'pause') : nothing}
    </div>
    <p class="outcome" role="status">${outcomeFor('task', name)}</p>`;
}

function next({ pause, resumed, retry, nextTick, health }: TaskRow, now: Now): Content {
  if (pause) return html`<strong>${pausedText(pause)}</strong>${note(pausedBy(pause))}`;
  if (health.overdueSince)
    return html`⚠ ${text.wasDue(time(health.overdueSince))}${note(text.notTaken)}${note(text.ifOff)}`;
  if (health.isStopped) return html`<strong>${text.stopped}</strong>`;
  if (nextTick === undefined && !retry && !resumed) return nothing;
  if (now === undefined) return html`${text.unknown}`;
  return html`${nextTick && time(nextTick)}${nextTick && nextTick > now ? note(text.inTime(age(nextTick - now))) : nothing}
  ${retry && note(text.retryAt(retry.attempt, time(retry.at)))}
  ${resumed && note(text.resumedBy(actorName(resumed.by), time(resumed.at)))}`;
}

/** An earlier failure is shown too, while it's why the task is flagged. */
function lastRun({ runs: [last], health: { failure, overrunSince } }: TaskRow, now: Now): Content {
  if (!last) return nothing;
  return html`${runOf(last, now)}${overrunSince && html`<p>⚠ ${text.overrun(time(overrunSince))}</p>`}
  ${failure && failure.at !== last.at ? runOf(failure, now) : nothing}`;
}

function runOf(run: RecordedRun, now: Now): TemplateResult {
  const { at, by, tick } = run;
  // The tick is shown only if it differs from the run's start.
  const isLate = tick !== undefined && (by !== undefined || at - tick >= 1_000);
  const facts = [
    processName(run),
    by !== undefined && text.startedBy(actorName(by)),
    isLate && text.forTick(time(tick)),
  ];
  return html`${time(at)} · ${resultText(run, now)} ${errorOf(run)} ${note(facts.filter(Boolean).join(' · '))}`;
}

function success(row: TaskRow, now: Now): Content {
  const { lastSuccess, missed } = row;
  if (!lastSuccess && !missed) return nothing;
  return html`${lastSuccess ? html`${time(lastSuccess)}${now === undefined ? nothing : note(text.ago(age(now - lastSuccess)))}` : nothing}
  ${missed && (row.health.missed ? html`<p>${missedText(missed)}</p>` : note(missedText(missed)))}`;
}

function skips({ skipped }: TaskRow): Content {
  if (skipped.length === 0) return nothing;
  return html`${[...Map.groupBy(skipped, ({ code }) => code)].map(
    ([code, nodes]) =>
      html`<bdi>${nodes.map(processName).join(', ')}</bdi>${note(code === 'LOCK_BUSY' ? text.elsewhere : code)}`,
  )}`;
}

function earlier(row: TaskRow, isOpen: boolean): Content {
  const { runs: all, lastFailure } = row;
  const runs = all.slice(1);
  if (runs.length === 0) return nothing;
  const older = lastFailure && all.every(({ at }) => at > lastFailure.at) ? lastFailure : undefined;
  const list = () =>
    html`<ul class="runs">
      ${runs.map((run) => html`<li>${runOf(run, run.at)}</li>`)}
      ${older && html`<li><strong>${text.lastFailure}</strong> ${runOf(older, older.at)}</li>`}
    </ul>`;
  return html`<details ?open=${isOpen}>
    <summary>${text.earlierRuns(runs.length, runs.filter(({ failed }) => failed).length)}</summary>
    ${guard([row, text], list)}
  </details>`;
}

/** How a run has ended, or for how long it has been going on. */
export function resultText(run: RecordedRun, now: Now): string {
  const { attempt = 1, exhausted } = run;
  return [outcome(run, now), attempt > 1 && text.attempt(attempt), exhausted && text.exhausted]
    .filter(Boolean)
    .join(' · ');
}

function outcome({ at, ms, failed, abandoned }: RecordedRun, now: Now): string {
  if (abandoned) return `⚠ ${text.abandoned}`;
  if (failed) return `⚠ ${text.failed(ms ?? 0)}`;
  if (ms !== undefined) return text.ran(ms);
  return now === undefined ? text.wasRunning : text.running(age(now - at));
}

export const errorOf = ({ error }: RecordedRun): Content =>
  typeof error === 'string' ? html`<span class="error">${untrusted(error)}</span>` : nothing;

export const missedText = ({ count, tick }: NonNullable<TaskRow['missed']>): string =>
  `⚠ ${text.missed(count, time(tick))}`;

export const pausedText = ({ until }: Pause): string => text.paused(until === undefined ? undefined : time(until));

export const pausedBy = ({ by, since }: Pause): string => text.pausedBy(actorName(by), time(since));
