import { faultsInjected, zero } from '../../testkit/campaign/figures.ts';
import { checkHistory } from '../../testkit/history/history.ts';
import { checkPayments } from '../../testkit/history/payments.ts';

/** @typedef {import('../../testkit/history/critical-section.ts').HoldRecord} HoldRecord */

/**
 * The results of a run.
 *
 * @typedef {object} Run
 * @property {readonly HoldRecord[]} holds
 * @property {readonly import('../../testkit/history/payments.ts').Paid[] | undefined} paid undefined if the store keeps no results
 * @property {readonly import('../../testkit/history/payments.ts').Span[]} losses the faults that may have lost results
 * @property {Record<string, number>} counters the final value of each key's counter
 * @property {Record<string, number>} faults the number injected of each kind
 * @property {number} ms how long faults were injected, excluding refusals, whose duration depends on the library
 * @property {readonly string[]} mishandled the rules that were broken when Redis refused writes
 * @property {number} asked the requested duration, in ms
 * @property {readonly string[]} leftovers keys that remain after the run
 * @property {readonly string[]} crashes why processes crashed or got stuck
 */

/**
 * The minimum number of contended acquisitions for a meaningful run: 2,000 a minute, capped at 1,000.
 *
 * @param {number} ms the requested duration
 */
export function leastContended(ms) {
  return Math.min(1_000, Math.floor(ms / 30));
}

const LONGEST_BETWEEN_FAULTS_MS = 5_000;

/**
 * The figures of a run.
 *
 * @param {Run} run
 * @returns {import('../../testkit/campaign/figures.ts').Figure[]}
 */
export function figuresOf({ holds, paid, losses, counters, faults, ms, asked, mishandled, leftovers, crashes }) {
  const violations = checkHistory(holds, counters);
  const of = (/** @type {string} */ kind) => violations.flatMap((one) => (one.kind === kind ? [one.what] : []));
  const contended = contendedOf(holds);
  return [
    { name: 'contended acquisitions', value: contended, good: contended >= leastContended(asked), details: [] },
    faultsInjected(faults, Math.max(1, ms / LONGEST_BETWEEN_FAULTS_MS)),
    zero('overlaps of valid holds', of('overlap')),
    zero('tokens out of order', of('order')),
    zero('lost updates behind the fence', of('lost update')),
    { name: 'idempotent calls', value: paid?.length ?? 0, good: paid?.length !== 0, details: [] },
    zero('payments repeated or mixed up', checkPayments(paid ?? [], holds, losses)),
    { name: 'longest time nobody could lock', value: `${Math.round(longestGap(holds))} ms`, good: true, details: [] },
    zero('mishandled refusals', mishandled),
    zero('keys left over', leftovers),
    zero('unhandled rejections', crashes),
  ];
}

/**
 * Counts the acquisitions whose key had a conflicting holder at some point between the call and the acquisition.
 *
 * @param {readonly HoldRecord[]} holds
 */
export function contendedOf(holds) {
  /** The latest end of a hold so far, by key and number of permits. @type {Map<string, Map<number, number>>} */
  const heldUntil = new Map();
  let contended = 0;
  for (const { key, from, until, asked = from, permits = 1, limit = 1 } of byBeginning(holds)) {
    const before = heldUntil.get(key) ?? new Map();
    heldUntil.set(key, before);
    if ([...before].some(([theirs, end]) => theirs + permits > limit && end > asked)) contended++;
    before.set(permits, Math.max(before.get(permits) ?? 0, until));
  }
  return contended;
}

/** @param {readonly HoldRecord[]} holds */
function longestGap(holds) {
  const sorted = byBeginning(holds);
  return sorted.reduce((longest, { from }, index) => Math.max(longest, from - (sorted[index - 1]?.from ?? from)), 0);
}

/** @param {readonly HoldRecord[]} holds */
function byBeginning(holds) {
  return [...holds].sort((one, other) => one.from - other.from);
}
