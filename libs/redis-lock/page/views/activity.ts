import { html, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { keyed } from 'lit-html/directives/keyed.js';
import type { Activity, Figures, HotKeyRow, Percentiles, TemplateRow } from '../../src/dashboard/frames.js';
import { count, COUNT_STEPS, span, SPAN_STEPS } from '../texts/format.js';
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
  if (isEmpty(activity)) return html`${heading}${placeholder(hasReports ? text.noActivity : text.noReports)}`;
  const names = activity.templates.map((row) => row.template);
  // The selected template stays in the list while it has no activity.
  if (template !== '' && !names.includes(template)) names.push(template);
  // Without Redis, no other process can report.
  const isStale = problems.some(({ unread, reason }) => unread && reason === 'unreachable');
  const choose = ({ target }: Event) => {
    template = (target as HTMLSelectElement).value;
    redraw();
  };
  return html`
    ${heading}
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
      ${plots(activity)} ${templates(activity.templates)} ${hotKeys(activity.hotKeys)}
    </div>
  `;
}

const isEmpty = ({ points, templates }: Activity) =>
  templates.length === 0 && points.every(({ total }) => sum(total) === 0);
const sum = ({ acquired, timedOut, busy, lost }: Figures) => acquired + timedOut + busy + lost;

function plots({ points, every, keep }: Activity): TemplateResult {
  const data = { points, every, keep, template };
  // The labels are drawn once, so another language or theme needs new plots.
  return html`<div class="plots">
    ${keyed(
      `${language} ${theme()}`,
      charts().map(
        ([title, chart]) =>
          html`<figure>
            <figcaption>${title}</figcaption>
            <lock-plot .chart=${guard([], () => chart)} .data=${guard([points, template], () => data)}></lock-plot>
          </figure>`,
      ),
    )}
  </div>`;
}

function charts(): readonly (readonly [string, Chart])[] {
  const { plots: titles, figures: labels } = text;
  const rate = (name: 'acquired' | 'handedOver'): Line => ({
    label: labels[name],
    value: (figures, seconds) => (figures?.[name] ?? 0) / seconds,
  });
  const number = (name: 'timedOut' | 'busy' | 'lost'): Line => ({
    label: labels[name],
    value: (figures) => figures?.[name] ?? 0,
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
    [titles.trouble, { lines: [number('timedOut'), number('busy'), number('lost')], ...counts, minTop: 4 }],
  ];
}

function templates(rows: readonly TemplateRow[]): TemplateResult {
  const figures = [
    counted('acquired'),
    counted('handedOver'),
    timed('wait'),
    timed('hold'),
    counted('timedOut'),
    counted('busy'),
    counted('lost'),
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

function counted(name: Exclude<keyof Figures, 'wait' | 'hold'>): FigureColumn {
  return { column: [text.figures[name], 'number'], valueOf: (row) => count(row[name]) };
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
