import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { waitFor } from '../../support/time/wait-for.js';
import { bareEnv, PROGRAM } from './cli.js';

/** The program as a background process, for commands that run until they are stopped. */
export class RunningProgram {
  stdout = '';
  stderr = '';
  private readonly closed: Promise<unknown[]>;

  private constructor(private readonly child: ChildProcess) {
    child.stdout?.on('data', (chunk: Buffer) => (this.stdout += chunk.toString()));
    child.stderr?.on('data', (chunk: Buffer) => (this.stderr += chunk.toString()));
    this.closed = once(child, 'close');
  }

  static start(args: readonly string[], env: NodeJS.ProcessEnv = {}): RunningProgram {
    return new RunningProgram(
      spawn(process.execPath, [PROGRAM, ...args], { env: bareEnv(env), stdio: ['ignore', 'pipe', 'pipe'] }),
    );
  }

  /** The first line that it writes. */
  async line(): Promise<string> {
    return waitFor(() => /^.*(?=\n)/.exec(this.stdout)?.[0], { what: 'it writes a line' });
  }

  /** Sends a signal, and returns the exit code; null if the signal killed the process. */
  async end(signal: NodeJS.Signals = 'SIGINT'): Promise<number | null> {
    this.child.kill(signal);
    return this.exit();
  }

  /** Waits until it has ended, and returns its exit code. */
  async exit(): Promise<number | null> {
    const [code] = await this.closed;
    return code as number | null;
  }

  kill(): void {
    this.child.kill('SIGKILL');
  }
}
