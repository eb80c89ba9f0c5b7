import type { Command } from 'commander';
import type { LockClient } from '../../client/lock-client.js';
import { isPermanentReply } from '../../store/redis/errors/redis-errors.js';
import { withClient } from '../connection/client.js';
import { LocalServer } from '../dashboard/local-server.js';
import { waitForExitSignal } from '../exit-signal.js';
import { EXIT, UsageError } from '../errors.js';
import { printable } from '../../shared/printable.js';
import { withoutPasswords } from '../output/without-passwords.js';
import { addCommand } from './command.js';

const PORT = 7420;

/** `dashboard` serves the lock dashboard on localhost. */
export function addDashboard(program: Command): void {
  addCommand<{ port?: string; actions?: boolean; taskActions?: boolean }>(
    program,
    {
      usage: 'dashboard',
      summary: 'serve a live dashboard for your browser',
      description:
        'Serves a live dashboard of holders, waiters, hot keys and tasks until you press Ctrl-C. It listens on ' +
        `localhost only, at an address that is new each time. From another machine, use a tunnel: ssh -L ${PORT}:127.0.0.1:${PORT} <host>`,
      flags: [
        ['--port <number>', `the port to listen on; 0 picks a free one (default: ${PORT})`],
        ['--actions', 'allow force-releasing locks from the dashboard'],
        ['--task-actions', 'allow running, pausing and resuming tasks from the dashboard'],
      ],
      examples: ['dashboard', 'dashboard --actions --port 8080'],
      exits: ['Stopped by the user', 'Never'],
    },
    async ({ flags: { port, actions = false, taskActions = false }, target, output }) => {
      const portNumber = parsePort(port);
      await withClient(target, failOnPermanentError);
      const { PageServer } = await import('../../dashboard/server/page-server.js');
      const serve = async (client: LockClient): Promise<void> => {
        const pages = new PageServer({ client, instance: 'default', actions, taskActions, isCommand: true });
        await using page = await LocalServer.open(pages, portNumber);
        const ended = waitForExitSignal();
        output.write({ url: page.url }, () => `Open ${page.url} (Ctrl-C to stop)`);
        await ended;
      };
      await withClient(target, serve, { warn });
      return EXIT.ok;
    },
  );
}

function parsePort(text = String(PORT)): number {
  if (/^\d{1,5}$/.test(text) && Number(text) < 65_536) return Number(text);
  throw new UsageError(
    '--port must be a number from 0 to 65535',
    `Use --port ${PORT}, or --port 0 to pick a free port.`,
  );
}

/**
 * Fails early on a permanent error, such as a wrong password. A temporary outage is tolerated: the page reports it
 * until Redis is back.
 */
async function failOnPermanentError(client: LockClient): Promise<void> {
  try {
    await client.list({ limit: 1 });
  } catch (error) {
    if (isPermanentReply(error)) throw error;
  }
}

function warn(message: string): void {
  process.stderr.write(`warning: ${printable(withoutPasswords(message))}\n`);
}
