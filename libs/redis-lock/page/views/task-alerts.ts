import { html, nothing, type TemplateResult } from 'lit-html';
import type { TaskRow } from '../../src/dashboard/frames.js';
import { hrefOf, hrefOfFilter } from '../data/route.js';
import { byUrgency, isFailing, isNotable, nameOf } from '../data/tasks.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { untrusted } from './labels-and-links.js';
import { errorOf, missedText, pausedBy, pausedText, resultText } from './task-row.js';
import { knowsTasks, type Ui } from './ui.js';

/** How many tasks the front page names. */
const NAMED = 4;

/** The tasks that are in trouble or held back, for the front page. */
export function taskAlerts(ui: Ui): TemplateResult | typeof nothing {
  const rows = byUrgency([...ui.state.tasks.values()].filter(isNotable));
  if (rows.length === 0) return nothing;
  const rest = rows.length - NAMED;
  return html`<ul class="alerts ${knowsTasks(ui) ? '' : 'stale'}" aria-label=${text.taskAlerts}>
    ${rows.slice(0, NAMED).map(alertOf)}
    ${rest > 0 ? html`<li><a href=${hrefOf('tasks')}>${text.moreTasks(rest)}</a></li>` : nothing}
  </ul>`;
}

function alertOf(row: TaskRow): TemplateResult {
  const { pause, retry } = row;
  const { overdueSince, overrunSince, failure, missed, isStopped } = row.health;
  const facts = [
    overdueSince && `⚠ ${text.wasDue(time(overdueSince))} · ${text.notTaken}`,
    overrunSince && `⚠ ${text.overrun(time(overrunSince))}`,
    failure && `${resultText(failure, failure.at)} · ${time(failure.at)}`,
    missed && missedText(missed),
    retry && text.retryAt(retry.attempt, time(retry.at)),
    isStopped && text.stopped,
    pause && `${pausedText(pause)} · ${pausedBy(pause)}`,
  ];
  return html`<li class=${isFailing(row) ? 'trouble' : 'paused'}>
    <a class="key" href=${hrefOfFilter(nameOf(row), 'tasks')}>${untrusted(nameOf(row))}</a>
    ${facts.filter(Boolean).join(' · ')} ${failure && errorOf(failure)}
  </li>`;
}
