import { html, type TemplateResult } from 'lit-html';
import type { Holder, LockRow } from '../../src/dashboard/frames.js';
import { age, time } from '../texts/format.js';
import { text } from '../texts/index.js';

/**
 * The remaining lease, as a bar and as text. An unconfirmed grant doesn't have its full lease yet. A lease that has run
 * out since it was read may have been renewed.
 */
export function leaseLeft({ until, lease, confirmed }: Holder, now: number): TemplateResult {
  const left = confirmed ? Math.max(0, until - now) : lease;
  return html`
    <progress max="1" .value=${lease > 0 ? Math.min(1, left / lease) : 0} aria-label=${text.columns.lease}></progress>
    <span class="second" title=${confirmed ? '' : text.unconfirmedLong}>
      ${confirmed ? (left === 0 ? text.unknown : age(left)) : text.unconfirmed}
    </span>
  `;
}

/** Says what `minHold` keeps after the work. Of a semaphore, that's only some permits. */
export function cooldownText({ permits, restsUntil }: LockRow): string | undefined {
  const until = restsUntil === undefined ? undefined : time(restsUntil);
  if (!permits?.resting) return until && text.cooldownLong(until);
  const free = permits.all === undefined ? undefined : Math.max(0, permits.all - permits.taken);
  return text.restingLong(permits.resting, until, free);
}

/** The lock's lease that ends first, or its cooldown or hand-off. */
export function leaseOf(row: LockRow, now: number): TemplateResult | undefined {
  const { holders, restsUntil, handedOff } = row;
  if (restsUntil !== undefined) return html`<span title=${cooldownText(row)}>${text.cooldown(time(restsUntil))}</span>`;
  if (handedOff) return html`<span title=${text.handedOffLong}>${text.handedOff}</span>`;
  const [first, ...others] = holders;
  if (!first) return undefined;
  return leaseLeft(
    others.reduce((least, holder) => (holder.until < least.until ? holder : least), first),
    now,
  );
}
