import { currentOf, own, ownFair } from '../competitors/own.ts';

/**
 * @typedef {import('./rounds.ts').Row} Row
 * @typedef {Map<string, Row[]>} Results by work
 * @typedef {object} Held
 * @property {string} figure what has to hold
 * @property {boolean | undefined} held undefined: not measured, or not available
 * @property {string} seen
 */

const CONTENDED = ['burst-200', 'burst-1000', 'sustained-200', 'sustained-1000'];

/**
 * The targets: counts of commands, and ratios to the baseline. Ratios to other libraries depend on the machine.
 *
 * @param {Results} results
 * @returns {Held[]}
 */
export function figuresOf(results) {
  /** @type {(work: string, name: string, competitor?: string) => number} */
  const get = (work, name, competitor = own.name) =>
    results.get(work)?.find((row) => row.competitor === competitor)?.figures[name] ?? NaN;
  /** @type {(work: string, limit: number, competitor?: string) => Held} */
  const commands = (work, limit, competitor) =>
    figure(`${work}: ≤ ${limit} commands per lock`, get(work, 'requestsPerOp', competitor), (seen) => seen <= limit);
  /** @type {(work: string, baseline: string) => Held} */
  const speed = (work, baseline) => {
    const ratio = (/** @type {string} */ name) => get(work, name, currentOf(baseline)) / get(work, name, baseline);
    const faster = work === 'wake' ? 1 / ratio('p50') : ratio('opsPerSecond');
    return figure(`${work}: ≥ 0.95 × as fast as the ${baseline}`, faster, (seen) => seen >= 0.95);
  };
  return [
    commands('single', 2.05),
    ...CONTENDED.map((work) => commands(work, 0.15)),
    ...['fair-10', 'fair-100', 'fair-1000'].map((work) => commands(work, 3.05, ownFair.name)),
    ...['own-keys-semaphore', 'semaphores-in-use', 'semaphore-in-use', 'semaphore'].map((work) =>
      commands(work, 2.1, `${own.name}, semaphore`),
    ),
    ...['single', 'own-keys'].map((work) =>
      figure(`${work}: no PUBLISH`, get(work, 'publishes'), (seen) => seen === 0),
    ),
    ...[...results].flatMap(([work, rows]) =>
      rows
        .filter(({ competitor }) => competitor.startsWith('baseline'))
        .map(({ competitor }) => speed(work, competitor)),
    ),
  ];
}

/**
 * @param {string} text
 * @param {number} seen NaN if it wasn't measured
 * @param {(seen: number) => boolean} holds
 * @returns {Held}
 */
function figure(text, seen, holds) {
  if (Number.isNaN(seen)) return { figure: text, held: undefined, seen: '' };
  return { figure: text, held: holds(seen), seen: number(seen) };
}

/** @param {number} value */
function number(value) {
  const digits = Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) < 0.1 ? 3 : 2;
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}
