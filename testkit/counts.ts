/** @typedef {{ passed: number, failed: number, skipped?: number }} Counts */

/** @param {Counts} counts */
export function lineOf({ passed, failed, skipped = 0 }) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}
