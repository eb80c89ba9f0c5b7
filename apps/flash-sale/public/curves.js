import { POINTS } from './figures.js';

/** The height of every drawing; the browser stretches it. */
const HEIGHT = 100;
/** The minimum number of points in a drawing. */
const LEAST = 30;

/**
 * The points of a curve whose latest value is at the right edge. A value that is missing leaves a gap.
 *
 * @param {readonly (number | undefined)[]} values from 0 to 1
 * @returns {[x: number, y: number][][]} the segments between the gaps
 */
function runsOf(values) {
  /** @type {[number, number][][]} */
  const runs = [[]];
  values.forEach((value, index) => {
    if (value === undefined) runs.push([]);
    else runs.at(-1)?.push([POINTS - values.length + index, HEIGHT * (1 - value)]);
  });
  return runs.filter((run) => run.length > 0);
}

/** @param {readonly (number | undefined)[]} values @returns {string} the `d` of a path */
export function line(values) {
  // The first point is repeated, so that a single point is drawn as a dot.
  return runsOf(values)
    .map((run) => `M${[run[0], ...run].join('L')}`)
    .join('');
}

/** @param {readonly (number | undefined)[]} values @returns {string} the `d` of a path */
export function area(values) {
  return runsOf(values)
    .map((run) => `M${run[0]?.[0]},${HEIGHT}L${run.join('L')}L${run.at(-1)?.[0]},${HEIGHT}Z`)
    .join('');
}

/** Scales all drawings to this number of points. @param {number} points */
export function fit(points) {
  const width = Math.max(points, LEAST) - 1;
  for (const svg of document.querySelectorAll('svg')) {
    svg.setAttribute('viewBox', `${POINTS - 1 - width} 0 ${width} ${HEIGHT}`);
  }
}

/**
 * Draws a small curve that fills its height.
 *
 * @param {Element} parent of the path
 * @param {readonly number[]} values
 */
export function spark(parent, values) {
  const most = Math.max(1, ...values);
  parent.querySelector('path')?.setAttribute('d', line(values.map((value) => (0.9 * value) / most)));
}
