import { createInterface } from 'node:readline/promises';
import { UsageError } from '../errors.js';

/** @throws UsageError if stdin isn't a terminal. */
export function requireTerminal(): void {
  if (!process.stdin.isTTY) throw new UsageError('Cannot ask for confirmation without a terminal', 'Pass --yes.');
}

/** Asks a yes/no question. Anything but yes counts as no, including the end of the input. */
export async function confirm(question: string): Promise<boolean> {
  // The prompt goes to stderr, because stdout may be redirected to a file.
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const closed = new Promise<string>((resolve) => {
      terminal.once('SIGINT', () => resolve(''));
      terminal.once('close', () => resolve(''));
    });
    return /^y(?:es)?$/i.test((await Promise.race([terminal.question(`${question} [y/N] `), closed])).trim());
  } finally {
    terminal.close();
  }
}
