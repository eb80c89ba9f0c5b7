import type { Command } from 'commander';
import { findLocks, withClient } from '../connection/client.js';
import { EXIT } from '../errors.js';
import { LOCK_COLUMNS } from '../locks/lock-columns.js';
import { noLocksText } from '../locks/prefix-text.js';
import { tableText } from '../output/table.js';
import { addCommand } from './command.js';
import { parsePositiveInteger } from './parse-positive-integer.js';

/** `list` shows what is locked. */
export function addList(program: Command): void {
  addCommand<{ limit?: string }>(
    program,
    {
      usage: 'list [pattern]',
      summary: 'list locks with their holders and waiter counts',
      description:
        'Lists the keys that are currently locked. In the pattern, * matches any text and ? matches one ' +
        'character. It never blocks Redis, however many keys there are.',
      flags: [['--limit <number>', 'how many locks to show (default: 100)']],
      examples: ['list', "list 'order:*'", "list 'order:*' --json | jq '.locks[].key'"],
      exits: ['Something is locked', 'Nothing is locked'],
    },
    async ({ args: [pattern], flags, target, output }) => {
      const limit = parsePositiveInteger(flags.limit, '--limit', 100);
      const { locks, more } = await withClient(target, async (client) => findLocks(client, pattern, limit));
      output.write({ locks, more }, () => {
        if (locks.length === 0) return noLocksText(target.prefix, pattern);
        const rows = locks.toSorted((a, b) => (a.key < b.key ? -1 : 1));
        const rest = more ? '\nThere may be more: raise --limit, or pass a pattern.' : '';
        return tableText(rows, LOCK_COLUMNS, output.style, output.width) + rest;
      });
      return locks.length > 0 ? EXIT.ok : EXIT.finding;
    },
  );
}
