import type { Column } from '../workloads/index.ts';
import type { Row } from './rounds.ts';

const wantedBursts = 50;

export const usualColumns: Column[] = [
  { title: 'ops/s', figure: 'opsPerSecond' },
  { title: 'p50 wait, ms', figure: 'p50', digits: 3 },
  { title: 'p99 wait, ms', figure: 'p99', digits: 3 },
  { title: 'max wait, ms', figure: 'max', digits: 1 },
  { title: 'requests/op', figure: 'requestsPerOp', digits: 2 },
  { title: 'Redis CPU, µs/op', figure: 'redisCpuUsPerOp', digits: 1 },
  { title: 'own CPU, µs/op', figure: 'ownCpuUsPerOp', digits: 1 },
];

/** @returns the head first */
export function cellsOf(rows: Row[], columns: Column[]): string[][] {
  const remarks = rows.map(remarkOf);
  const remarked = remarks.some((remark) => remark !== '');
  const head = ['', ...columns.map(({ title }) => title), ...(remarked ? ['remarks'] : [])];
  const body = rows.map(({ competitor, figures }, index) => [
    competitor,
    ...columns.map(({ figure, digits = 0 }) => cell(figures[figure], digits)),
    ...(remarked ? [remarks[index] ?? ''] : []),
  ]);
  return [head, ...body];
}

function cell(value: number | undefined, digits: number) {
  if (value === undefined || Number.isNaN(value)) return '–';
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

function remarkOf({ unavailable, error, figures }: Row) {
  if (unavailable !== undefined) return 'not available';
  if (error !== undefined) return error;
  const { failures = 0, cutOff = 0, bursts = 0 } = figures;
  const remarks = [];
  if (bursts > 0 && bursts < wantedBursts) remarks.push(`${bursts} bursts only`);
  if (cutOff > 0) remarks.push(`cut off: ${cutOff} of ${bursts} bursts`);
  if (failures > 0) remarks.push(`failed: ${failures}`);
  return remarks.join(', ');
}
