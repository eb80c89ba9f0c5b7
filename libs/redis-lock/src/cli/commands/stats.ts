import type { Command } from 'commander';
import { eachLock, withClient } from '../connection/client.js';
import { EXIT } from '../errors.js';
import { noLocksText } from '../locks/prefix-text.js';
import { Tally, type Longest, type Statistics, type Sum } from '../locks/statistics.js';
import { durationText } from '../output/duration-text.js';
import type { Output } from '../output/output.js';
import { printable } from '../../shared/printable.js';
import { tableText, type Column } from '../output/table.js';
import { addCommand } from './command.js';
import { parsePositiveInteger } from './parse-positive-integer.js';

/** `stats` summarizes the current locks. */
export function addStats(program: Command): void {
  addCommand<{ top?: string }>(
    program,
    {
      usage: 'stats [pattern]',
      summary: 'summarize holders and waiters by template and by process',
      description:
        'Summarizes all current locks. Templates are inferred: numbers and ids in a key become <>. For trends ' +
        "over time, use your application's metrics.",
      flags: [['--top <number>', 'rows per table (default: 10)']],
      examples: ['stats', "stats 'order:*' --top 3"],
      exits: ['Something is locked', 'Nothing is locked'],
    },
    async ({ args: [pattern], flags, target, output }) => {
      const tally = new Tally(parsePositiveInteger(flags.top, '--top', 10));
      await withClient(target, async (client) => eachLock(client, pattern, (lock) => tally.add(lock)));
      const statistics = tally.result();
      output.write(statistics, () =>
        statistics.locks > 0 ? statisticsText(statistics, output) : noLocksText(target.prefix, pattern),
      );
      return statistics.locks > 0 ? EXIT.ok : EXIT.finding;
    },
  );
}

const sums = (head: string): readonly Column<Sum>[] => [
  { head, text: ({ name }) => printable(name), shrinks: true },
  { head: 'HELD', text: ({ held }) => String(held), align: 'right' },
  { head: 'WAITING', text: ({ waiting }) => String(waiting), align: 'right' },
];

const HOTTEST: readonly Column<Statistics['hottest'][number]>[] = [
  { head: 'HOTTEST KEYS', text: ({ key }) => printable(key), shrinks: true },
  { head: 'WAITING', text: ({ waiting }) => String(waiting), align: 'right' },
];

function statisticsText(statistics: Statistics, { style, width }: Output): string {
  const { locks, waiting, longestHeld, longestWaiting, hottest, templates, processes } = statistics;
  const head = [
    `${locks} locked, ${waiting} waiting`,
    ...recordText('Held longest:   ', longestHeld),
    ...recordText('Waiting longest:', longestWaiting),
  ].join('\n');
  const tables = [
    hottest.length > 0 ? tableText(hottest, HOTTEST, style, width) : '',
    tableText(templates, sums('TEMPLATE'), style, width),
    processes.length > 0 ? tableText(processes, sums('PROCESS'), style, width) : '',
  ];
  return [head, ...tables.filter(Boolean)].join('\n\n');
}

function recordText(title: string, longest: Longest | undefined): string[] {
  return longest
    ? [`${title} ${printable(longest.key)}, ${durationText(longest.ms)}, ${printable(longest.member)}`]
    : [];
}
