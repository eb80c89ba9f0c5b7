import { html, type TemplateResult } from 'lit-html';
import type { Holder, LockRow } from '../../src/dashboard/frames.js';
import { age, time } from '../texts/format.js';
import { text } from '../texts/index.js';

/** How much of a lease is left, as a bar and in words. A lease that was just granted has yet to get its length. */
export function leaseLeft({ until, lease, confirmed }: Holder, now: number): TemplateResult {
  const left = confirmed ? Math.max(0, until - now) : lease;
  return html`
    <progress max="1" .value=${lease > 0 ? Math.min(1, left / lease) : 0} aria-label=${text.columns.lease}></progress>
    <span class="second" title=${confirmed ? '' : text.unconfirmedLong}>
      ${confirmed ? (left === 0 ? text.expired : age(left)) : text.unconfirmed}
    </span>
  `;
}

/** The lease of a lock that ends first, or what else keeps it closed. */
export function leaseOf({ holders, restsUntil, handedOff }: LockRow, now: number): TemplateResult | undefined {
  if (restsUntil !== undefined)
    return html`<span title=${text.cooldownLong(time(restsUntil))}>${text.cooldown(time(restsUntil))}</span>`;
  if (handedOff) return html`<span title=${text.handedOffLong}>${text.handedOff}</span>`;
  const [first, ...others] = holders;
  if (!first) return undefined;
  return leaseLeft(
    others.reduce((least, holder) => (holder.until < least.until ? holder : least), first),
    now,
  );
}
