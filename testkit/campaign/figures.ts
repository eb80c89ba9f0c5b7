/**
 * One finding of a campaign.
 *
 * @typedef {object} Figure
 * @property {string} name
 * @property {string | number} value
 * @property {boolean} good
 * @property {readonly string[]} details what went wrong, for debugging
 */

/** @param {readonly Figure[]} figures */
export function isGood(figures) {
  return figures.every(({ good }) => good);
}

/**
 * Formats the figures, one per line, preceded by the details of any failures.
 *
 * @param {readonly Figure[]} figures
 */
export function textOf(figures) {
  const width = Math.max(...figures.map(({ name }) => name.length));
  const wrong = figures.flatMap(({ name, details }) => details.slice(0, 10).map((detail) => `${name}: ${detail}`));
  const lines = figures.map(({ name, value, good }) => `${good ? ' ' : '✗'} ${name.padEnd(width)}  ${value}`);
  return [...wrong, ...lines].join('\n');
}

/**
 * Creates a figure whose count must be zero.
 *
 * @param {string} name
 * @param {readonly string[]} details one entry per occurrence
 * @returns {Figure}
 */
export function zero(name, details) {
  return { name, value: details.length, good: details.length === 0, details };
}

/**
 * @param {Record<string, number>} faults how many were injected, by their kind
 * @param {number} least the minimum number of faults for a meaningful run
 * @returns {Figure}
 */
export function faultsInjected(faults, least) {
  const injected = Object.values(faults).reduce((sum, count) => sum + count, 0);
  const kinds = Object.entries(faults).map(([kind, count]) => `${count} × ${kind}`);
  return { name: 'faults injected', value: `${injected} (${kinds.join(', ')})`, good: injected >= least, details: [] };
}
