import type { Command } from 'commander';
import { isLocked } from '../../client/inspecting/lock-details.js';
import { withClient } from '../connection/client.js';
import { EXIT } from '../errors.js';
import { detailsText } from '../locks/details-text.js';
import { addCommand } from './command.js';

/** `inspect` shows everything about one lock. */
export function addInspect(program: Command): void {
  addCommand(
    program,
    {
      usage: 'inspect <key>',
      summary: 'show who holds a lock, since when, and who waits for it',
      description: 'Shows everything about one lock. Write the key as your code does, without the prefix.',
      examples: ['inspect order:7', 'inspect order:7 --json'],
      exits: ['Somebody holds it', 'It is free'],
    },
    async ({ args: [key = ''], target, output }) => {
      const lock = await withClient(target, async (client) => client.inspect(key));
      output.write(lock, () => detailsText(lock, output, target));
      return isLocked(lock) ? EXIT.ok : EXIT.finding;
    },
  );
}
