import type { Command } from 'commander';
import { CONNECTION_FLAGS, OUTPUT_FLAGS, type ConnectionFlags, type Flag } from '../connection/flags.js';
import { readTarget, type Target } from '../connection/target.js';
import { UsageError, type ExitCode } from '../errors.js';
import { Output, type OutputFlags } from '../output/output.js';

const URL_FLAGS: readonly string[] = ['url', 'node', 'cluster', 'sentinel'] satisfies (keyof ConnectionFlags)[];

/** The texts of a command's help. */
export interface CommandHelp {
  /** Its name and arguments, such as `inspect <key>`. */
  readonly usage: string;
  /** One line, for the list of commands. */
  readonly summary: string;
  readonly description: string;
  readonly flags?: readonly Flag[];
  readonly examples: readonly string[];
  /** What the exit codes 0 and 1 mean. Code 2 means the same everywhere. */
  readonly exits: readonly [ok: string, finding: string];
}

/** The parsed arguments and flags of one command. */
export interface Invocation<Flags> {
  readonly args: readonly string[];
  readonly flags: Flags;
  readonly target: Target;
  readonly output: Output;
}

/**
 * Adds a command that connects to Redis. It gets the connection and output flags in addition to its own.
 * @param parent the program, or the command that gets a subcommand.
 */
export function addCommand<Flags = object>(
  parent: Command,
  text: CommandHelp,
  run: (call: Invocation<Flags>) => Promise<ExitCode>,
): Command {
  const { usage, summary, description, flags = [], examples, exits } = text;
  const command = parent.command(usage).summary(summary).description(description).allowExcessArguments(false);
  const help = parent.parent ? `${parent.name()} ${command.name()} --help` : `help ${command.name()}`;
  addFlags(command, 'Options:', [...flags, ...OUTPUT_FLAGS]);
  addFlags(command, 'Connection:', CONNECTION_FLAGS);
  return command
    .helpOption('-h, --help', 'show this help')
    .showHelpAfterError(`See: nestjs-redis-lock ${help}`)
    .addHelpText('after', () => `\n${helpFooter(examples, exits)}`)
    .action(async () => {
      // Commander assigns a flag to the parent if a subcommand shares it.
      const values = command.optsWithGlobals<Flags & ConnectionFlags & OutputFlags>();
      const args = command.processedArgs.filter((arg): arg is string => arg !== undefined);
      rejectUrls([...args, ...nonUrlValues(values)]);
      process.exitCode = await run({ args, flags: values, target: readTarget(values), output: new Output(values) });
    });
}

/** The values of all flags, except those that take a URL or reject one with a message of their own. */
function nonUrlValues(values: object): readonly unknown[] {
  return Object.entries(values).flatMap(([name, value]) => (URL_FLAGS.includes(name) ? [] : [value as unknown]));
}

/** A misplaced URL would be printed with its password, as the name of a lock, a user or a master. */
function rejectUrls(values: readonly unknown[]): void {
  if (values.some((value) => typeof value === 'string' && /^rediss?:\/\//i.test(value))) {
    throw new UsageError('Unexpected Redis URL in the arguments', 'Pass it with --url, or set REDIS_URL.');
  }
}

function addFlags(command: Command, heading: string, flags: readonly Flag[]): void {
  for (const [names, description] of flags) {
    const option = command.createOption(names, description).helpGroup(heading);
    // A list may also be given as several flags.
    if (names.includes(',…')) option.argParser((value, before?: string) => (before ? `${before},${value}` : value));
    command.addOption(option);
  }
}

function helpFooter(examples: readonly string[], [ok, finding]: CommandHelp['exits']): string {
  const exits = [`0  ${ok}`, `1  ${finding}`, '2  Invalid usage, or the request to Redis failed'];
  const lines = ['Examples:', ...examples.map((each) => `  $ nestjs-redis-lock ${each}`), '', 'Exit codes:'];
  return [...lines, ...exits.map((each) => `  ${each}`)].join('\n');
}
