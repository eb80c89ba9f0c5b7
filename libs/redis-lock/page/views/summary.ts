import { html, type TemplateResult } from 'lit-html';
import type { LockRow } from '../../src/dashboard/frames.js';
import { findLongWaits, heldFor, waitedFor } from '../data/long-waits.js';
import { isFailing } from '../data/tasks.js';
import { text } from '../texts/index.js';
import { keyLink, processName } from './labels-and-links.js';
import type { Ui } from './ui.js';

/** The headline of the front page: the totals, the lock with the worst waits, and how many tasks are in trouble. */
export function summary({ state, connection, now }: Ui): TemplateResult {
  const { setup, listing, locks, more, tasks } = state;
  if (!setup || !connection.isLive || listing === 'failed')
    return html`<h1>${setup ? text.unknownLocks : text.loading}</h1>
      <p class="verdict">${setup ? text.unknownLocksLong : undefined}</p>`;
  const rows = [...locks.values()];
  const held = rows.filter((row) => row.held > 0).length;
  const waiting = rows.reduce((sum, row) => sum + row.waiting, 0);
  // The locks that aren't listed have no more waiters than any listed one.
  const mayHaveMore = rows.some((row) => row.mayHaveMore) || (more && rows.every((row) => row.waiting > 0));
  const [worst, ...others] = findLongWaits(rows, now);
  const failing = [...tasks.values()].filter(isFailing).length;
  const isComplete = listing === 'complete';
  const soFar = held > 0 ? text.foundSoFar(held, waiting) : text.findingLocks;
  return html`
    <h1>${isComplete ? text.summary(held, more, { waiting, mayHaveMore }) : soFar}</h1>
    <p class="verdict ${worst || failing > 0 ? 'trouble' : ''}">
      ${worst ? html`<span aria-hidden="true">⚠</span> ${keyLink(worst.key)}${reason(worst, now)}` : failing > 0 || !isComplete ? undefined : text.calm}
      ${others.length > 0 ? text.otherLongWaits(others.length) : undefined}
      ${failing > 0 ? `⚠ ${text.failingTasks(failing)}` : undefined}
    </p>
  `;
}

function reason(row: LockRow, now: number): TemplateResult | string {
  const waited = waitedFor(row, now);
  const [holder] = row.holders;
  const held = heldFor(row, now);
  // A lock that changes holders isn't stuck, whoever holds it at the moment.
  const stuck = holder && row.held === 1 && held > waited / 2;
  if (!stuck) return text.crowded(waited, row);
  return text.stuck(held, processName(holder), row);
}
