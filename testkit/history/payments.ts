/**
 * @typedef {import('./critical-section.ts').HoldRecord} HoldRecord
 * @typedef {{ key: string, at: number, result: { key: string, ranAt: number } }} Paid a call that got its result
 * @typedef {{ from: number, until: number }} Span in ms on the clock of the holds
 */

/** How long the result of a payment is stored, in ms. */
export const PAYMENT_KEEP_MS = 10_000;

/**
 * Finds the calls that got the result of another payment, and the work that ran although a caller already had its result.
 *
 * @param {readonly Paid[]} paid
 * @param {readonly HoldRecord[]} holds
 * @param {readonly Span[]} losses when a server may have lost what it had stored
 * @returns {string[]}
 */
export function checkPayments(paid, holds, losses) {
  /** @type {Map<string, Paid[]>} */
  const byKey = new Map();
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
