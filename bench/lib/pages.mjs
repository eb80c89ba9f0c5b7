import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { root } from './options.mjs';
import { PAGE_ROWS } from './page-rows.mjs';

const PAGES = ['docs/benchmark.md', 'docs/zh/benchmark.md', 'README.md', 'README.zh.md'];

/** @type {Record<string, string>} */
const STAND_INS = { redlock: '@sesamecare-oss/redlock' };

/**
 * Replaces the figures and the hardware in the manual and the README. Their text stays.
 *
 * @param {Pick<import('./report.mjs').Run, 'results' | 'machine'>} run
 */
export async function writePages({ results, machine }) {
  for (const page of PAGES) {
    const filepath = join(root, page);
    const text = readFileSync(filepath, 'utf8')
      .replace(/^> Node \d.*, Redis .*$/m, `> Node ${machine.node}, Redis ${machine['redis-server']}, ${machine.cpu}`)
      .replace(/^\|.*(?:\n\|.*)+/gm, (table) => filled(table, results));
    writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
  }
}

/** @param {string} table @param {import('./figures.mjs').Results} results */
function filled(table, results) {
  const lines = table.split('\n');
  const [, ...columns] = cellsIn(lines[0]);
  const fill = (/** @type {string} */ line) => {
    const [label] = cellsIn(line);
    const [, , work, figure, instead] = PAGE_ROWS.find((row) => row.slice(0, 2).includes(label)) ?? [];
    if (!results.has(work)) return line;
    const cells = columns.map((column) => {
      const name = instead ? instead[column] : (STAND_INS[column] ?? column);
      const value = results.get(work).find(({ competitor }) => competitor === name)?.figures[figure];
      return value?.toLocaleString('en', { maximumSignificantDigits: 2 }) ?? '–';
    });
    return `| ${label} | ${cells.join(' | ')} |`;
  };
  return lines.map(fill).join('\n');
}

/** @param {string} line */
function cellsIn(line) {
  return line
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim());
}
