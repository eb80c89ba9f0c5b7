import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { LockRow } from '../../src/dashboard/frames.js';
import { findLock } from '../data/actions.js';
import { filterLocks } from '../data/lock-filter.js';
import { heldFor, waitedFor } from '../data/long-waits.js';
import { keyToLookUp } from '../data/route.js';
import { text } from '../texts/index.js';
import { filterBox } from './filter-box.js';
import { lockRow } from './lock-row.js';
import { placeholder, processName } from './labels-and-links.js';
import { summary } from './summary.js';
import { taskAlerts } from './task-alerts.js';
import { knowsLocks, type Ui } from './ui.js';

/** Limits the rows, so that the browser stays fast however many locks there are. */
const PAGE_SIZE = 100;
/** Only this many rows are added per animation frame, so that the page stays responsive. */
const ROWS_PER_FRAME = 25;
/** Rows keep their order this long after the pointer moves, so that a click hits the intended row. */
const FREEZE_ORDER_MS = 3_000;

let rowLimit = PAGE_SIZE;
let order: readonly string[] = [];
let pointedAt = -Infinity;

/** The list of locks: an exact match of the filter, then those with the most waiting callers. */
export function locksView(ui: Ui): TemplateResult {
  const { state, now } = ui;
  const known = knownLocks(ui);
  const found = filterLocks(known, ui.route.filter, processName);
  const rows = inOrder(found, keyToLookUp(ui.route), now).slice(0, Math.min(rowLimit, order.length + ROWS_PER_FRAME));
  if (rows.length < Math.min(rowLimit, found.length)) requestAnimationFrame(ui.redraw);
  order = rows.map(({ key }) => key);
  return html`
    ${summary(ui)} ${taskAlerts(ui)}
    ${filterBox(ui, { label: text.filter, found: found.length, all: known.length, findExact: async () => findExact(ui) })}
    ${state.more ? html`<p class="muted">${text.moreLocks}</p>` : nothing}
    <table
      class="locks ${state.listing === 'failed' ? 'stale' : ''}"
      role="table"
      @pointermove=${() => (pointedAt = performance.now())}
    >
      <thead role="rowgroup">
        <tr role="row">
          <th scope="col" role="columnheader">${text.columns.lock}</th>
          <th scope="col" role="columnheader">${text.columns.waiting}</th>
          <th scope="col" role="columnheader">${text.columns.holder}</th>
          <th scope="col" role="columnheader">${text.columns.lease}</th>
          <th scope="col" role="columnheader" class="number wide">${text.columns.token}</th>
          <th scope="col" role="columnheader" class="wide">${text.columns.kind}</th>
        </tr>
      </thead>
      <tbody role="rowgroup">
        ${repeat(
          rows,
          ({ key }) => key,
          (row) => guard([row, now, text], () => lockRow(row, now)),
        )}
      </tbody>
    </table>
    ${knowsLocks(ui) && found.length === 0 ? placeholder(whyEmpty(ui)) : nothing}
    ${found.length > rowLimit ? html`<button type="button" @click=${() => showMore(ui)}>${text.showMore}</button>` : nothing}
  `;
}

/** The listed locks, and the one whose key is the filter, which the list may lack. */
function knownLocks({ state: { locks }, lookup, route }: Ui): readonly LockRow[] {
  const found = lookup.get(keyToLookUp(route));
  return found && !locks.has(found.key) ? [found, ...locks.values()] : [...locks.values()];
}

/** Enter may come before the look-up of a lock that the list lacks, so this asks by itself. */
async function findExact({ state, route }: Ui): Promise<string | undefined> {
  const key = keyToLookUp(route);
  if (key === undefined || state.locks.has(key)) return key;
  return (await findLock(key).catch(() => null))?.key;
}

function whyEmpty({ state, lookup, route }: Ui): string {
  const key = keyToLookUp(route);
  if (state.more && key !== undefined && lookup.get(key) === undefined) return text.findingLocks;
  if (state.locks.size === 0) return text.noLocks;
  return state.more ? text.noListedMatch : text.noMatch;
}

function showMore(ui: Ui): void {
  rowLimit += PAGE_SIZE;
  ui.redraw();
}

function inOrder(rows: readonly LockRow[], exactKey: string | undefined, now: number): readonly LockRow[] {
  const places = new Map(
    performance.now() - pointedAt < FREEZE_ORDER_MS ? order.map((key, place) => [key, place]) : [],
  );
  const place = ({ key }: LockRow) => (key === exactKey ? -1 : (places.get(key) ?? places.size));
  return rows.toSorted(
    (a, b) =>
      place(a) - place(b) ||
      b.waiting - a.waiting ||
      waitedFor(b, now) - waitedFor(a, now) ||
      heldFor(b, now) - heldFor(a, now),
  );
}
