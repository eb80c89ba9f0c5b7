import { faultsInjected, zero, type Figure } from '../../testkit/campaign/figures.ts';
import type { HoldRecord } from '../../testkit/history/critical-section.ts';
import { checkHistory } from '../../testkit/history/history.ts';
import { checkPayments, type Paid, type Span } from '../../testkit/history/payments.ts';

/** The results of a run. */
export interface Run {
  holds: readonly HoldRecord[];
  /** Undefined if the store keeps no results. */
  paid: readonly Paid[] | undefined;
  /** The faults that may have lost results. */
  losses: readonly Span[];
  /** The final value of each key's counter. */
  counters: Record<string, number>;
  /** The number injected of each kind. */
  faults: Record<string, number>;
  /** How long faults were injected, excluding refusals, whose duration depends on the library. */
  ms: number;
  /** The rules that were broken when Redis refused writes. */
  mishandled: readonly string[];
  /** The requested duration, in ms. */
  asked: number;
  /** Keys that remain after the run. */
  leftovers: readonly string[];
  /** Why processes crashed or got stuck. */
  crashes: readonly string[];
}

/**
 * The minimum number of contended acquisitions for a meaningful run: 2,000 a minute, capped at 1,000.
 *
 * @param ms the requested duration
 */
export function leastContended(ms: number) {
  return Math.min(1_000, Math.floor(ms / 30));
}

const LONGEST_BETWEEN_FAULTS_MS = 5_000;

/** The figures of a run. */
export function figuresOf({
  holds,
  paid,
  losses,
  counters,
  faults,
  ms,
  asked,
  mishandled,
  leftovers,
  crashes,
}: Run): Figure[] {
  const violations = checkHistory(holds, counters);
  const of = (kind: string) => violations.flatMap((one) => (one.kind === kind ? [one.what] : []));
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

/** Counts the acquisitions whose key had a conflicting holder at some point between the call and the acquisition. */
export function contendedOf(holds: readonly HoldRecord[]) {
  /** The latest end of a hold so far, by key and number of permits. */
  const heldUntil = new Map<string, Map<number, number>>();
  let contended = 0;
  for (const { key, from, until, asked = from, permits = 1, limit = 1 } of byBeginning(holds)) {
    const before = heldUntil.get(key) ?? new Map();
    heldUntil.set(key, before);
    if ([...before].some(([theirs, end]) => theirs + permits > limit && end > asked)) contended++;
    before.set(permits, Math.max(before.get(permits) ?? 0, until));
  }
  return contended;
}

function longestGap(holds: readonly HoldRecord[]) {
  const sorted = byBeginning(holds);
  return sorted.reduce((longest, { from }, index) => Math.max(longest, from - (sorted[index - 1]?.from ?? from)), 0);
}

function byBeginning(holds: readonly HoldRecord[]) {
  return [...holds].sort((one, other) => one.from - other.from);
}
