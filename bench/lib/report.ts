import { textTable } from '../../testkit/table.ts';
import { workloads } from '../workloads/index.ts';
import { cellsOf, usualColumns } from './table.ts';

/**
 * @typedef {object} Run
 * @property {Record<string, string>} machine
 * @property {number} minutes
 * @property {boolean} quick
 * @property {import('./figures.ts').Results} results
 * @property {import('./figures.ts').Held[]} figures
 * @property {string[]} doubts
 */

/** @param {string} name */
function workOf(name) {
  return /** @type {import('../workloads/index.ts').Workload} */ (workloads.find((work) => work.name === name));
}

/**
 * For a terminal.
 *
 * @param {Run} run
 */
export function textReport({ results, figures, doubts, minutes }) {
  const tables = Array.from(results, ([name, rows]) => {
    const { title, columns = usualColumns } = workOf(name);
    const cells = cellsOf(rows, columns);
    return `${title}\n${textTable(cells, [0, cells[0]?.indexOf('remarks') ?? 0])}`;
  });
  const lines = figures
    .filter(({ held }) => held !== undefined)
    .map(({ held, figure, seen }) => `${held ? 'met   ' : 'MISSED'}  ${figure}: ${seen}`);
  return `${[...tables, lines.join('\n'), ...doubts, `The run took ${minutes} minutes.`].join('\n\n')}\n`;
}

/**
 * For --json.
 *
 * @param {Run} run
 */
export function jsonReport({ results, ...rest }) {
  return JSON.stringify({ ...rest, works: Object.fromEntries(results) });
}
