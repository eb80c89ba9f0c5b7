import { html, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ProcessRow } from '../../src/dashboard/frames.js';
import { age, count, time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { keyLinks, placeholder, processName } from './labels-and-links.js';
import { cell, table, type Column } from './table.js';
import { knowsLocks, type Ui } from './ui.js';

/** The processes with a lock client, and the locks that each holds or waits for. */
export function processesView(ui: Ui): TemplateResult {
  const { state } = ui;
  const isKnown = knowsLocks(ui);
  const heading = html`<h1 id="processes">${text.views.processes}</h1>`;
  if (!state.setup) return html`${heading}${placeholder(text.loading)}`;
  if (state.processes.length === 0) return html`${heading}${placeholder(isKnown ? text.noProcesses : text.unknown)}`;
  const columns: Column[] = [[text.columns.process], [text.upSince], [text.holds], [text.waitsFor]];
  const rows = repeat(
    state.processes,
    ({ id }) => id,
    (row) => processRow(row, ui),
  );
  return html`${heading}${table('processes stacked', 'processes', columns, rows)}`;
}

function processRow(row: ProcessRow, ui: Ui): TemplateResult {
  const { state, connection, now } = ui;
  // Until the first scan ends, a process may have more locks than were found.
  const isPartial = connection.isLive && state.listing === 'partial';
  const locks = (all: number, keys: readonly string[], mayHaveMore = false): TemplateResult =>
    knowsLocks(ui) || (isPartial && all > 0)
      ? html`${isPartial || mayHaveMore ? '≥' : ''}${count(all)} ${keyLinks(keys, all)}`
      : html`<span class="muted">${text.unknown}</span>`;
  const upSince =
    row.since === undefined
      ? html`<span class="muted">${text.silent}</span>`
      : html`${time(row.since)}<span class="second">${text.forTime(age(now - row.since))}</span>`;
  return html`<tr role="row">
    <th scope="row" role="rowheader">
      <bdi>${processName({ ...row, member: row.id })}</bdi
      >${row.version && html`<span class="second">${row.version}</span>`}
    </th>
    ${cell(text.upSince, upSince)} ${cell(text.holds, locks(row.holds, row.holding))}
    ${cell(text.waitsFor, locks(row.waits, row.waitingFor, row.mayWaitForMore))}
  </tr>`;
}
