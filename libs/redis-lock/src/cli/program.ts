import { createRequire } from 'node:module';
import { Command, CommanderError } from 'commander';
import { addCompletion } from './commands/completion.js';
import { addConformance } from './commands/conformance.js';
import { addDashboard } from './commands/dashboard.js';
import { addDoctor } from './commands/doctor.js';
import { addInspect } from './commands/inspect.js';
import { addList } from './commands/list.js';
import { addRelease } from './commands/release.js';
import { addStats } from './commands/stats.js';
import { addTasks } from './commands/tasks.js';
import { addWatch } from './commands/watch.js';
import { describeFailure, EXIT, UsageError } from './errors.js';
import { printable } from '../shared/printable.js';
import { withoutPasswords } from './output/without-passwords.js';

const { version } = createRequire(import.meta.url)('nestjs-redis-lock/package.json') as { version: string };

/** Creates the program with all its commands. */
export function createProgram(): Command {
  const program = new Command('nestjs-redis-lock')
    .description('Inspects and force-releases locks in Redis, controls scheduled tasks, and checks your setup.')
    .version(version, '-V, --version', 'show the version')
    .helpOption('-h, --help', 'show this help')
    .helpCommand('help [command]', 'show help for a command')
    .showHelpAfterError('See: nestjs-redis-lock help. Flags follow the command: nestjs-redis-lock list --tls')
    .configureOutput({
      outputError: (text, write) => write(withoutPasswords(withoutStrayArguments(text)) + passwordHint(text)),
    })
    .exitOverride();
  const commands = [
    addList,
    addInspect,
    addWatch,
    addDashboard,
    addRelease,
    addStats,
    addTasks,
    addDoctor,
    addConformance,
    addCompletion,
  ];
  for (const add of commands) add(program);
  return program;
}

/** Runs a command line, and sets the exit code of the process. */
export async function runProgram(args: readonly string[]): Promise<void> {
  exitOnBrokenPipe();
  try {
    await createProgram().parseAsync(args, { from: 'user' });
  } catch (error) {
    // Commander has already printed its error.
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.ok : EXIT.failed;
    else fail(error);
  }
}

function fail(error: unknown): void {
  const hint = error instanceof UsageError && error.hint !== undefined ? `\n${error.hint}` : '';
  process.stderr.write(`error: ${printable(withoutPasswords(describeFailure(error)))}${hint}\n`);
  process.exitCode = EXIT.failed;
}

/** Exits quietly when the reader of the output, such as `head`, closes the pipe. */
function exitOnBrokenPipe(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit();
  });
}

/** Commander lists the arguments if there are too many, and one may be a password in any form. */
function withoutStrayArguments(text: string): string {
  return text.replace(/(but got \d+): .*/s, '$1.\n');
}

/** Tells a user who tries redis-cli's password flags how to pass a password here. */
function passwordHint(text: string): string {
  return /'(?:--pass|-a)/.test(text)
    ? 'Set REDIS_PASSWORD instead: other users on this machine can see command-line flags.\n'
    : '';
}
