import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import type { Results } from './figures.ts';
import { root } from './options.ts';
import { PAGE_ROWS } from './page-rows.ts';
import type { Run } from './report.ts';

const MANUAL = ['docs/internals/benchmark.md', 'docs/zh/internals/benchmark.md'];
const PAGES = [...MANUAL, 'README.md', 'README.zh.md'];
const TABLE = /^\|.*(?:\n\|.*)+/gm;

/** Replaces the figures and the hardware in the manual and the README. Their text stays. */
export async function writePages({ results, machine }: Pick<Run, 'results' | 'machine'>) {
  await rewrite(PAGES, (text) =>
    text
      .replace(
        /^> .*Node \d.*, Redis .*$/m,
        `> nestjs-redis-lock ${machine.library}, Node ${machine.node}, Redis ${machine['redis-server']}, ${machine.cpu}`,
      )
      .replace(TABLE, (table) => filled(table, results)),
  );
}

/**
 * Replaces the figures in the table that follows a command in the manual.
 *
 * @param rows the figures of each row, in the order in which it shows them
 * @param labels how many columns come before the figures
 */
export async function writeTable(command: string, rows: string[][], labels = 1) {
  const fill = (line: string, row: number) => {
    const cells = cellsIn(line);
    const figures = [...(rows[row] ?? [])];
    const values = cells
      .slice(labels)
      .map((cell) => cell.replace(/\d+(?:[,.]\d+)*/g, () => figures.shift() ?? 'NaN'))
      .join(' | ');
    if (figures.length > 0 || values.includes('NaN')) throw new Error(`The figures of "${command}" don't fit ${line}`);
    return `| ${cells.slice(0, labels).join(' | ')} | ${values} |`;
  };
  await rewrite(MANUAL, (text) => {
    const from = text.indexOf(`\n${command}\n`);
    const table = from === -1 ? undefined : text.slice(from).match(TABLE)?.[0];
    if (!table) throw new Error(`The manual has no table after "${command}"`);
    const [head, rule, ...body] = table.split('\n');
    return text.replace(table, [head, rule, ...body.map(fill)].join('\n'));
  });
}

/** As the pages show a figure. */
export function rounded(value: number) {
  return value.toLocaleString('en', { maximumSignificantDigits: 2 });
}

async function rewrite(pages: string[], change: (text: string) => string) {
  for (const page of pages) {
    const filepath = join(root, page);
    const text = change(readFileSync(filepath, 'utf8'));
    writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
  }
}

function filled(table: string, results: Results) {
  const lines = table.split('\n');
  const [, ...columns] = cellsIn(lines[0] ?? '');
  const fill = (line: string) => {
    const [label = ''] = cellsIn(line);
    const [, , work = '', figure = '', instead] = PAGE_ROWS.find((row) => row.slice(0, 2).includes(label)) ?? [];
    const rows = results.get(work);
    if (!rows) return line;
    const cells = columns.map((column) => {
      const name = instead ? instead[column] : column;
      const figures = rows.find(({ competitor }) => competitor === name)?.figures ?? {};
      const { [figure]: value, testMs = Infinity } = figures;
      if (value === undefined) return '–';
      // A wait that lasted for the whole test would have gone on.
      const isLowerBound = ['p99', 'max'].includes(figure) && value >= 0.95 * testMs;
      return `${isLowerBound ? '≥ ' : ''}${rounded(value)}`;
    });
    return `| ${label} | ${cells.join(' | ')} |`;
  };
  return lines.map(fill).join('\n');
}

function cellsIn(line: string) {
  return line
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim());
}
