import { html, nothing, type TemplateResult } from 'lit-html';
import type { TaskRow } from '../../src/dashboard/frames.js';
import { currentFailure, isBehind } from '../../src/dashboard/task-state.js';
import type { PageState } from '../data/page-state.js';
import { hrefOf, hrefOfFilter } from '../data/route.js';
import { byUrgency, isFailing, nameOf } from '../data/tasks.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { untrusted } from './labels-and-links.js';
import { errorOf, missedText, pausedBy, pausedText, resultText } from './task-row.js';

/** How many tasks the front page names. */
const NAMED = 4;

/** The tasks that have failed or are paused, for the front page. */
export function taskAlerts({ tasks }: PageState): TemplateResult | typeof nothing {
  const rows = byUrgency([...tasks.values()].filter((row) => isFailing(row) || row.pause));
  if (rows.length === 0) return nothing;
  const rest = rows.length - NAMED;
  return html`<ul class="alerts" aria-label=${text.taskAlerts}>
    ${rows.slice(0, NAMED).map(alertOf)}
    ${rest > 0 ? html`<li><a href=${hrefOf('tasks')}>${text.moreTasks(rest)}</a></li>` : nothing}
  </ul>`;
}

function alertOf(row: TaskRow): TemplateResult {
  const { missed, pause } = row;
  const failure = currentFailure(row);
  const facts = [
    failure && `${resultText(failure, failure.at)} · ${time(failure.at)}`,
    missed && isBehind(row) && missedText(missed),
    pause && `${pausedText(pause)} · ${pausedBy(pause)}`,
  ];
  return html`<li class=${isFailing(row) ? 'trouble' : 'paused'}>
    <a class="key" href=${hrefOfFilter(nameOf(row), 'tasks')}>${untrusted(nameOf(row))}</a>
    ${facts.filter(Boolean).join(' · ')} ${failure && errorOf(failure)}
  </li>`;
}
