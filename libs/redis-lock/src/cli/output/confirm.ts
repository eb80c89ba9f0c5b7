import { createInterface } from 'node:readline/promises';
import { UsageError } from '../errors.js';

/** @throws UsageError if nobody can be asked. */
export function requireTerminal(): void {
  if (!process.stdin.isTTY) throw new UsageError('Cannot ask for confirmation without a terminal', 'Pass --yes.');
}

/** Asks a question that takes yes or no. Anything but yes is no, also the end of the input. */
export async function confirm(question: string): Promise<boolean> {
  // Not to stdout, which may go into a file.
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
