import type { HoldRecord } from './critical-section.ts';

/** A call that got its result. */
export interface Paid {
  key: string;
  at: number;
  result: { key: string; ranAt: number };
}

/** In ms on the clock of the holds. */
export interface Span {
  from: number;
  until: number;
}

/** How long the result of a payment is stored, in ms. */
export const PAYMENT_KEEP_MS = 10_000;

/**
 * Finds the calls that got the result of another payment, and the work that ran although a caller already had its result.
 *
 * @param losses when a server may have lost what it had stored
 */
export function checkPayments(paid: readonly Paid[], holds: readonly HoldRecord[], losses: readonly Span[]): string[] {
  const byKey = new Map<string, Paid[]>();
  for (const call of paid) byKey.set(call.key, [...(byKey.get(call.key) ?? []), call]);
  const repeated = holds.filter(
    ({ key, from, until }) =>
      until > from &&
      byKey.get(key)?.some(({ at, result: { ranAt } }) => {
        const mayBeGone =
          from - ranAt > PAYMENT_KEEP_MS || losses.some((loss) => loss.from < from && loss.until > ranAt);
        return at < from && !mayBeGone;
      }),
  );
  return [
    ...paid.flatMap(({ key, result }) => (result.key === key ? [] : `"${key}" got the result of "${result.key}"`)),
    ...repeated.map(({ key, who, from }) => `${who} ran "${key}" again at ${from.toFixed(3)}`),
  ];
}
