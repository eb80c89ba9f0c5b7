import { textTable } from '../../testkit/table.ts';
import { workloads, type Workload } from '../workloads/index.ts';
import type { Held, Results } from './figures.ts';
import { cellsOf, usualColumns } from './table.ts';

export interface Run {
  machine: Record<string, string>;
  minutes: number;
  quick: boolean;
  results: Results;
  figures: Held[];
  doubts: string[];
}

function workOf(name: string) {
  return workloads.find((work) => work.name === name) as Workload;
}

/** For a terminal. */
export function textReport({ results, figures, doubts, minutes }: Run) {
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

/** For --json. */
export function jsonReport({ results, ...rest }: Run) {
  return JSON.stringify({ ...rest, works: Object.fromEntries(results) });
}
