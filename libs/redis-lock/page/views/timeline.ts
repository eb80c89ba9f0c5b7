import { html, nothing, type TemplateResult } from 'lit-html';
import type { LockEvent } from '../../src/dashboard/frames.js';
import { printable } from '../../src/shared/printable.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { actorName, placeholder, processName } from './labels-and-links.js';

const BAD: ReadonlySet<LockEvent['what']> = new Set(['renewalFailed', 'unknown', 'lost', 'forced', 'timedOut', 'busy']);

/** What has happened to a lock, the latest first. */
export function timeline(events: readonly LockEvent[]): TemplateResult {
  if (events.length === 0) return placeholder(text.noEvents);
  return html`<ol class="timeline">
    ${events.toReversed().map(
      (event) =>
        html`<li class=${BAD.has(event.what) ? 'bad' : ''}>
          <time>${time(event.at)}</time>
          <div>
            ${titleOf(event)}${detailOf(event)}
            <span class="second">${facts(event)}</span>
          </div>
        </li>`,
    )}
  </ol>`;
}

function titleOf({ what, ms, token }: LockEvent): string {
  return what === 'forced' && token === undefined ? text.reopened : text.events[what](ms);
}

function detailOf({ what, detail }: LockEvent): TemplateResult | typeof nothing {
  if (detail === undefined) return nothing;
  return html`${text.colon}<bdi>${what === 'forced' ? actorName(detail) : printable(text.lossReason(detail))}</bdi>`;
}

function facts(event: LockEvent): string {
  const parts = [
    processName(event),
    event.token === undefined ? undefined : text.withToken(event.token),
    event.times > 1 ? text.times(event.times) : undefined,
  ];
  return parts.filter(Boolean).join(' · ');
}
