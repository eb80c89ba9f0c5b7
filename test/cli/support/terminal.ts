import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { findRedisServer } from '../../../testkit/servers/index.ts';
import { describeIf } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { bareEnv, PROGRAM } from './cli.js';

const hasScript = /util-linux/.test(spawnSync('script', ['--version'], { encoding: 'utf8' }).stdout ?? '');

/** A `describe` whose tests run the program in a terminal, on a private Redis. */
export const describeWithTerminal = describeIf(
  hasScript && findRedisServer() !== undefined,
  hasScript ? 'redis-server' : 'script of util-linux',
);

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** Runs the program in a pseudo-terminal that `script` creates. */
export class Terminal {
  /** Everything that it has shown. */
  shown = '';
  private readonly exited: Promise<unknown[]>;

  private constructor(private readonly child: ChildProcessWithoutNullStreams) {
    child.stdout.on('data', (chunk: Buffer) => (this.shown += chunk.toString()));
    this.exited = once(child, 'close');
  }

  static run(args: readonly string[], { columns = 100, env = {} }: { columns?: number; env?: NodeJS.ProcessEnv } = {}) {
    const program = [process.execPath, PROGRAM, ...args].map(quoted).join(' ');
    const command = `stty cols ${columns} rows 20; exec ${program}`;
    // If `CI` is set, Node takes a terminal for one without colours.
    const variables = bareEnv({ TERM: 'xterm', CI: undefined, ...env });
    return new Terminal(spawn('script', ['-qefc', command, '/dev/null'], { env: variables }));
  }

  type(text: string): void {
    this.child.stdin.write(text);
  }

  /** Waits until the output matches a pattern, starting at the offset `from`. */
  async shows(pattern: RegExp, from = 0): Promise<void> {
    await waitFor(() => pattern.test(this.shown.slice(from)), {
      timeoutMs: 30_000,
      what: `it shows ${String(pattern)}`,
    });
  }

  async exit(): Promise<number | null> {
    const [code] = await this.exited;
    return code as number | null;
  }

  kill(): void {
    this.child.kill('SIGKILL');
  }
}
