import { textTable } from '../../testkit/table.ts';
import { median } from '../lib/numbers.ts';
import { guards, type Options, type Results } from './run.ts';

interface Row {
  name: string;
  /** Requests a second in any round. */
  lowest: number;
  highest: number;
  /** Of the requests that this library answers to these: the median of the rounds. */
  ratio: number;
  /** Medians of the rounds. */
  figures: { [figure: string]: number };
}

export function rowsOf(results: Results): Row[] {
  const own = results.get('own') ?? [];
  return guards.map(({ path, name }) => {
    const rounds = results.get(path) ?? [];
    const rates = rounds.map(({ perSecond }) => perSecond ?? NaN);
    const names = Object.keys(rounds[0] ?? {});
    return {
      name,
      lowest: Math.min(...rates),
      highest: Math.max(...rates),
      ratio: median(rates.map((rate, round) => (own[round]?.perSecond ?? NaN) / rate)),
      figures: Object.fromEntries(names.map((each) => [each, median(rounds.map((round) => round[each] ?? NaN))])),
    };
  });
}

const COLUMNS = ['requests/s', 'lowest–highest', 'ours is', 'p50, ms', 'p99, ms', 'transaction, ms', 'hand-over, ms'];

export function textReport(rows: Row[], { inFlight, rounds, seconds, retryMs, durable }: Options) {
  const table = rows.map(({ name, lowest, highest, ratio, figures }) => [
    name,
    number(figures.perSecond),
    `${number(lowest)}–${number(highest)}`,
    `${number(ratio, 2)} ×`,
    number(figures.p50, 1),
    number(figures.p99, 1),
    number(figures.transaction, 2),
    number(figures.handOver, 2),
  ]);
  return [
    `One hot key on three nodes, ${inFlight} requests in flight, ${rounds} rounds of ${seconds} s.`,
    `The peers ask again ${retryMs ? `every ${retryMs} ms` : 'as often as they do by default'}. A commit ${durable ? 'waits for the disk' : "doesn't wait for the disk"}.`,
    '',
    textTable([['', ...COLUMNS], ...table], [0]),
  ].join('\n');
}

function number(value: number | undefined = NaN, digits = 0) {
  if (Number.isNaN(value)) return '–';
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}
