import { html, nothing, type TemplateResult } from 'lit-html';
import type { Holder, LockRow, OpenLock, Waiter } from '../../src/dashboard/frames.js';
import { heldFor, hasLongWaits } from '../data/long-waits.js';
import { canBeKey, MAX_KEY_BYTES } from '../data/route.js';
import { age, count, time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { cooldownText, leaseLeft } from './lease.js';
import { kindName, share } from './lock-row.js';
import { untrusted, placeholder, processName } from './labels-and-links.js';
import { outcomeFor } from './dialog.js';
import { confirmCooldownEnd, confirmHandOffEnd, confirmRelease, confirmRemoval } from './release-dialog.js';
import { taskTable } from './tasks.js';
import { timeline } from './timeline.js';
import { cell, table, type Column } from './table.js';
import type { Ui } from './ui.js';

/** The details of one lock. The view stays when the lock becomes free, since the user may be waiting for that. */
export function lockView(ui: Ui, key: string): TemplateResult {
  if (!canBeKey(key))
    return html`<h1>${text.noSuchLock}</h1>
      <p class="verdict">${text.keyTooLong(MAX_KEY_BYTES)}</p>`;
  const { state, connection, now } = ui;
  const open = state.open?.key === key ? state.open : undefined;
  // The list's row serves until the details arrive.
  const last: LockRow | undefined = open ?? state.locks.get(key);
  const isUnknown = !connection.isLive || (open ? open.isStale : state.listing === 'failed');
  const row = isUnknown ? undefined : last;
  const task = state.tasks.get(key);
  return html`
    <h1 class="key">${untrusted(key)}</h1>
    <p class="muted about">${row ? about(row) : undefined}</p>
    <p class="verdict ${row && hasLongWaits(row, now) ? 'trouble' : ''}">
      ${row ? statusText(row, now) : isUnknown ? text.unknownLock : text.loading}
    </p>
    ${
      // The task comes first, or its buttons would move whenever a run begins or ends.
      task
        ? html`<h2 id="tasks">${text.task}</h2>
            ${taskTable([task], ui)}`
        : nothing
    }
    ${row && state.setup?.actions ? endButton(ui, row) : nothing}
    <p class="outcome" role="status">${outcomeFor('lock', key)}</p>
    ${row && row.holders.length > 0 ? holders(ui, row) : nothing}
    ${
      open
        ? html`<div class="columns">
            ${isUnknown ? nothing : html`<section aria-labelledby="queue">${queue(ui, open)}</section>`}
            <section aria-labelledby="timeline">
              <h2 id="timeline">${text.timeline}</h2>
              ${timeline(open.events)}
            </section>
          </div>`
        : nothing
    }
  `;
}

function about(row: LockRow): TemplateResult {
  const parts = [kindName(row), share(row)].filter(Boolean).join(' · ');
  return html`${row.template === row.key ? undefined : html`${untrusted(row.template)} · `}${parts}`;
}

function statusText(row: LockRow, now: number): string {
  const isIdle = row.held === 0 && row.restsUntil === undefined && !row.handedOff;
  const hasWaitText = row.waiting > 0 || !(isIdle || row.candidates);
  return [
    holdText(row, now),
    cooldownText(row),
    hasWaitText && text.waitFor(row),
    row.candidates && text.standBy(row.candidates),
  ]
    .filter(Boolean)
    .join(' ');
}

function holdText(row: LockRow, now: number): string | undefined {
  const [first] = row.holders;
  const callers = row.readers?.count ?? row.held;
  if (row.restsUntil !== undefined) return undefined;
  if (row.handedOff) return text.handedOffLong;
  if (!first) return text.free;
  if (callers > 1) return text.heldByMany(callers, row.readers?.mayHaveMore);
  return text.heldBy(processName(first), heldFor(row, now));
}

/** A cooldown and a hand-off have no row among the holders. */
function endButton(ui: Ui, row: LockRow & Pick<OpenLock, 'handOffToken'>): TemplateResult | typeof nothing {
  const { restsUntil, handOffToken } = row;
  const confirm =
    (restsUntil && ((): void => confirmCooldownEnd(row, restsUntil, ui))) ??
    (handOffToken && ((): void => confirmHandOffEnd(row, handOffToken, ui)));
  if (!confirm) return nothing;
  return html`<button type="button" class="danger" @click=${confirm}>${text.release.button}</button>`;
}

function holders(ui: Ui, row: LockRow): TemplateResult {
  const { state, now } = ui;
  const { process, heldFor: held, lease, token } = text.columns;
  const columns: Column[] = [[process], [held], [lease, 'lease'], [token, 'number']];
  if (state.setup?.actions) columns.push([text.columns.action, 'action']);
  const line = (holder: Holder) =>
    html`<tr role="row">
      <th scope="row" role="rowheader">
        <span class="line"><bdi>${processName(holder)}</bdi></span>
        <span class="second">${shareText(holder, row)}</span>
      </th>
      ${cell(held, timeSince(holder, now))} ${cell(lease, leaseLeft(holder, now))}
      ${cell(token, holder.token, 'number')}
      ${
        state.setup?.actions
          ? html`<td role="cell" class="action">
              <button
                type="button"
                class="danger"
                aria-label=${text.release.buttonFor(processName(holder))}
                @click=${() => confirmRelease(row, holder, ui)}
              >
                ${text.release.button}
              </button>
            </td>`
          : nothing
      }
    </tr>`;
  return html`
    <h2 id="holders">${text.holders}</h2>
    ${table('members stacked', 'holders', columns, row.holders.map(line))}
    ${row.held > row.holders.length ? html`<p class="muted">${text.firstOnly(row.holders.length)}</p>` : nothing}
  `;
}

function timeSince({ since }: Holder | Waiter, now: number): TemplateResult {
  return html`${age(now - since)}<span class="second">${text.since(time(since))}</span>`;
}

/** Describes a member's mode, its permits, how many callers it stands for, or on how many Redlock servers it's the holder. */
function shareText({ mode, permits, callers, nodes }: Partial<Holder>, row: LockRow): string {
  const parts = [
    row.kind === 'readWrite' && mode ? text.modes[mode] : undefined,
    row.permits && permits !== undefined ? text.takes(permits) : undefined,
    callers === undefined ? undefined : text.callers(callers),
    nodes === undefined ? undefined : text.nodes(nodes),
  ];
  return parts.filter(Boolean).join(' · ');
}

/** Describes what a waiter wants, and how many callers it stands for. */
function waitersOf(waiter: Waiter, open: OpenLock): string {
  const parts = [
    shareText(waiter, open),
    waiter.isFair && text.fair,
    waiter.isCandidate && text.candidate,
    waiter.member === '' && text.local,
    waiter.listening === false && text.notListening,
  ];
  return parts.filter(Boolean).join(' · ');
}

function queue(ui: Ui, open: OpenLock): TemplateResult {
  const { state, now } = ui;
  if (open.waiters.length === 0)
    return html`<h2 id="queue">${text.queue}</h2>
      ${placeholder(open.mayHaveMore ? text.noQueueInRedis : text.noQueue)}`;
  const columns: Column[] = [['#', 'number place'], [text.columns.process], [text.columns.waitingFor]];
  if (state.setup?.actions) columns.push([text.columns.action, 'action']);
  const line = (waiter: Waiter, index: number) =>
    html`<tr>
      <td class="number place">${count(index + 1)}</td>
      <th scope="row">
        <span class="line"><bdi>${processName(waiter)}</bdi></span>
        <span class="second">${waitersOf(waiter, open)}</span>
      </th>
      <td>${timeSince(waiter, now)}</td>
      ${
        state.setup?.actions
          ? html`<td class="action">
              <button
                type="button"
                aria-label=${text.removal.buttonFor(processName(waiter))}
                ?hidden=${waiter.member === ''}
                @click=${() => confirmRemoval(open.key, waiter, ui)}
              >
                ${text.removal.button}
              </button>
            </td>`
          : nothing
      }
    </tr>`;
  return html`
    <h2 id="queue">${text.queue}</h2>
    ${open.hasMoreWaiters ? html`<p class="muted">${text.firstOnly(open.waiters.length)}</p>` : nothing}
    ${table('members queue', 'queue', columns, open.waiters.map(line))}
  `;
}
