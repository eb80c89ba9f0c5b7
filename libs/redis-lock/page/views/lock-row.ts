import { html, type TemplateResult } from 'lit-html';
import type { LockRow } from '../../src/dashboard/frames.js';
import { heldFor, hasLongWaits, waitedFor } from '../data/long-waits.js';
import { age, count } from '../texts/format.js';
import { text } from '../texts/index.js';
import { leaseOf } from './lease.js';
import { untrusted, keyLink, processName, processParts } from './labels-and-links.js';

/** A row of the list of locks. Each cell has two lines, so that no row changes its height. */
export function lockRow(row: LockRow, now: number): TemplateResult {
  const trouble = hasLongWaits(row, now);
  return html`<tr role="row" class=${trouble ? 'trouble' : ''}>
    <th scope="row" role="rowheader">
      ${keyLink(row.key)}
      <span class="second">${row.template === row.key ? undefined : untrusted(row.template)}</span>
    </th>
    <td role="cell">${waiting(row, trouble, now)}</td>
    <td role="cell">${holder(row, now)}</td>
    <td role="cell">${leaseOf(row, now)}</td>
    <td role="cell" class="number wide">${row.holders[0]?.token}</td>
    <td role="cell" class="wide">
      ${kindName(row)} ${row.isKindUnknown ? undefined : html`<span class="second">${share(row)}</span>`}
    </td>
  </tr>`;
}

function waiting(row: LockRow, trouble: boolean, now: number): TemplateResult {
  const callers = (row.mayHaveMore ? '≥' : '') + count(row.waiting);
  if (row.waiting === 0)
    return html`<span class="muted">${callers}</span>
      <span class="second">${row.candidates && text.candidates(row.candidates)}</span>`;
  return html`
    <strong title=${trouble ? text.longWaits : ''}>${trouble ? '⚠ ' : ''}${callers}</strong>
    <span class="second">${age(waitedFor(row, now))}</span>
  `;
}

function holder(row: LockRow, now: number): TemplateResult {
  const [first] = row.holders;
  if (!first)
    return html`<span class="muted">${text.nobody}</span>
      <span class="second">${row.permits?.resting && text.resting(row.permits.resting)}</span>`;
  const [host, pid] = processParts(first);
  return html`
    <span class="names" title=${processName(first)}>
      ${hostName(host)}<span class="pid">${pid}${row.held > 1 ? ` +${count(row.held - 1)}` : ''}</span>
    </span>
    <span class="second">${text.forTime(age(heldFor(row, now)))}</span>
  `;
}

/**
 * Pods differ only at the end of their names, and other machines before their domain. So a long name is cut in the
 * middle of its first label.
 */
function hostName(host: string): TemplateResult {
  const [, start, end] = /^([^.]{8,})([^.]{5}(?:\..*)?)$/su.exec(host) ?? [];
  if (start === undefined) return html`<bdi class="line">${host}</bdi>`;
  return html`<bdi class="line long-host"><span class="start">${start}</span>${end}</bdi>`;
}

export function kindName({ kind, isKindUnknown }: LockRow): string {
  return isKindUnknown ? text.unknownKind : text.kinds[kind];
}

/** Describes a lock's permits, its readers or writer, or on how many Redlock servers it's held. */
export function share({ permits, kind, holders, held, readers }: LockRow): string | undefined {
  const nodes = holders[0]?.nodes;
  if (permits) return text.permits(permits.taken, permits.all);
  if (holders[0]?.mode === 'write') return text.writer;
  if (kind === 'readWrite') return text.readers(readers?.count ?? held, readers?.mayHaveMore);
  return nodes === undefined ? undefined : text.nodes(nodes);
}
