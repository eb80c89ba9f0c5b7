import type { Command } from 'commander';
import { UsageError } from '../errors.js';
import { SHELLS, type Shell } from '../completion/shells.js';

/** `completion` writes a script that completes commands and flags in a shell. */
export function addCompletion(program: Command): void {
  program
    .command('completion <shell>')
    .summary('print the completion script for bash, zsh or fish')
    .description("Prints a script that completes commands and flags. Load it from your shell's startup file.")
    .allowExcessArguments(false)
    .helpOption('-h, --help', 'show this help')
    .showHelpAfterError('See: nestjs-redis-lock help completion')
    .addHelpText('after', `\n${EXAMPLES}`)
    .action((shell: string) => {
      const script = Object.hasOwn(SHELLS, shell) ? SHELLS[shell as Shell] : undefined;
      if (!script) throw new UsageError('Unsupported shell', `Use ${Object.keys(SHELLS).join(', ')}.`);
      process.stdout.write(script(program));
    });
}

const EXAMPLES = `Examples:
  $ nestjs-redis-lock completion bash >> ~/.bashrc
  $ nestjs-redis-lock completion zsh > "\${fpath[1]}/_nestjs-redis-lock"
  $ nestjs-redis-lock completion fish > ~/.config/fish/completions/nestjs-redis-lock.fish

Exit codes:
  0  The script was printed
  2  Invalid usage`;
