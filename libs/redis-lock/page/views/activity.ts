import { html, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { keyed } from 'lit-html/directives/keyed.js';
import type { Activity, Figures, HotKeyRow, Percentiles, TemplateRow } from '../../src/dashboard/frames.js';
import { count, COUNT_STEPS, span, SPAN_STEPS, time } from '../texts/format.js';
import { language, text } from '../texts/index.js';
import { untrusted, keyLink, placeholder } from './labels-and-links.js';
import type { Chart, Line } from './plot.js';
import { theme } from './theme.js';
import { cell, table, type Column } from './table.js';
import type { Ui } from './ui.js';

let template = '';

/** The lock activity of the last minutes. */
export function activityView({ state: { activity, processes, problems }, redraw }: Ui): TemplateResult {
  const heading = html`<h1>${text.views.activity}</h1>`;
  if (!activity) return html`${heading}${placeholder(text.loading)}`;
  const hasReports = processes.some(({ since }) => since !== undefined);
  // Without Redis, no other process can report.
  const isStale = problems.some(({ unread, reason }) => unread && reason === 'unreachable');
  const note = html`<p class="muted">${completeness(isStale ? undefined : activity.completeSince)}</p>`;
  if (activity.templates.length === 0)
    return html`${heading}${note}${placeholder(hasReports ? text.noActivity : text.noReports)}`;
  const names = activity.templates.map((row) => row.template);
  // The selected template stays in the list while it has no activity.
  if (template !== '' && !names.includes(template)) names.push(template);
  const choose = ({ target }: Event) => {
    template = (target as HTMLSelectElement).value;
    redraw();
  };
  const troubles = troublesIn(activity.templates);
  return html`
    ${heading} ${note}
    <div class="tools">
      <label>
        ${text.template}
        <select @change=${choose}>
          <option value="">${text.allTemplates}</option>
          ${names.map((name) => html`<option value=${name} ?selected=${name === template}>${name}</option>`)}
        </select>
      </label>
    </div>
    <div class=${isStale ? 'stale' : ''}>
      ${plots(activity, troubles)} ${templates(activity.templates, troubles)} ${hotKeys(activity.hotKeys)}
    </div>
  `;
}

function completeness(since: number | undefined): string {
  return since === undefined ? text.incomplete : text.completeSince(time(since));
}

/** A way in which an acquisition or a hold goes wrong. */
interface Trouble {
  readonly label: string;
  readonly countOf: (figures: Figures) => number;
}

/** The usual troubles, and the rarer causes of failure that have occurred. */
function troublesIn(rows: readonly TemplateRow[]): Trouble[] {
  const counted = (name: 'timedOut' | 'busy' | 'lost'): Trouble => ({
    label: text.figures[name],
    countOf: (figures) => figures[name],
  });
  const codes = new Set(['LOCK_UNAVAILABLE', ...rows.flatMap(({ failed = {} }) => Object.keys(failed)).sort()]);
  const failures = [...codes].map((code): Trouble => ({
    label: text.failures[code] ?? code,
    countOf: ({ failed }) => failed?.[code] ?? 0,
  }));
  // A line's place decides its colour, so the rare ones come last.
  return [counted('timedOut'), counted('busy'), counted('lost'), ...failures];
}

function plots({ points, every, keep }: Activity, troubles: readonly Trouble[]): TemplateResult {
  const data = { points, every, keep, template };
  // The labels are drawn once, so another language, theme or line needs new plots.
  return html`<div class="plots">
    ${keyed(
      `${language} ${theme()} ${troubles.map(({ label }) => label).join()}`,
      charts(troubles).map(
        ([title, chart]) =>
          html`<figure>
            <figcaption>${title}</figcaption>
            <lock-plot .chart=${guard([], () => chart)} .data=${guard([points, template], () => data)}></lock-plot>
          </figure>`,
      ),
    )}
  </div>`;
}

function charts(troubles: readonly Trouble[]): readonly (readonly [string, Chart])[] {
  const { plots: titles, figures: labels } = text;
  const rate = (name: 'acquired' | 'handedOver'): Line => ({
    label: labels[name],
    value: (figures, seconds) => (figures?.[name] ?? 0) / seconds,
  });
  const number = ({ label, countOf }: Trouble): Line => ({
    label,
    value: (figures) => (figures ? countOf(figures) : 0),
  });
  const spread = (name: 'wait' | 'hold', part: keyof Percentiles): Line => ({
    label: labels[part],
    value: (figures) => figures?.[name]?.[part],
  });
  const counts = { format: count, steps: COUNT_STEPS };
  const spans = { format: span, steps: SPAN_STEPS, minTop: 10 };
  return [
    [titles.rate, { lines: [rate('acquired'), rate('handedOver')], ...counts, minTop: 1 }],
    [titles.wait, { lines: [spread('wait', 'p50'), spread('wait', 'p99')], ...spans }],
    [titles.hold, { lines: [spread('hold', 'p50'), spread('hold', 'p99')], ...spans }],
    [titles.trouble, { lines: troubles.map(number), ...counts, minTop: 4 }],
  ];
}

function templates(rows: readonly TemplateRow[], troubles: readonly Trouble[]): TemplateResult {
  const figures = [
    counted(text.figures.acquired, (row) => row.acquired),
    counted(text.figures.handedOver, (row) => row.handedOver),
    timed('wait'),
    timed('hold'),
    ...troubles.map(({ label, countOf }) => counted(label, countOf)),
  ];
  const columns: Column[] = [[text.template], ...figures.map(({ column }) => column)];
  const line = (row: TemplateRow) =>
    html`<tr role="row">
      <th scope="row" role="rowheader">${untrusted(row.template)}</th>
      ${figures.map(({ column: [heading], valueOf }) => cell(heading, valueOf(row), 'number'))}
    </tr>`;
  return html`<h2 id="templates">${text.templates}</h2>
    ${table('figures stacked', 'templates', columns, rows.map(line))}`;
}

/** A column of the table of templates. */
interface FigureColumn {
  readonly column: Column;
  readonly valueOf: (row: Figures) => string;
}

function counted(label: string, countOf: (row: Figures) => number): FigureColumn {
  return { column: [label, 'number'], valueOf: (row) => count(countOf(row)) };
}

function timed(name: 'wait' | 'hold'): FigureColumn {
  return {
    column: [html`${text[name]} <span class="second">p50 / p99</span>`, 'number spread'],
    valueOf: ({ [name]: values }) => (values ? `${span(values.p50)} / ${span(values.p99)}` : '–'),
  };
}

function hotKeys(rows: readonly HotKeyRow[]): TemplateResult {
  if (rows.length === 0) return html``;
  const columns: Column[] = [[text.columns.lock], [text.waits, 'number'], [text.waited, 'number spread']];
  const line = ({ key, waits, waitedMs }: HotKeyRow) =>
    html`<tr>
      <th scope="row">${keyLink(key)}</th>
      <td class="number">${count(waits)}</td>
      <td class="number">${span(waitedMs)}</td>
    </tr>`;
  return html`<h2 id="hot">${text.hotKeys}</h2>
    ${table('figures', 'hot', columns, rows.map(line))}`;
}
