import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { waitFor } from '../time/wait-for.js';

export interface ChildEvent {
  readonly event: string;
  readonly [detail: string]: unknown;
}

/** A child process that runs a script against the built package, and prints its events. */
export class ChildProcess {
  /** Every event that the process has printed, in order. */
  readonly events: ChildEvent[] = [];
  errors = '';
  private readonly exited: Promise<unknown[]>;
  /** Whether the process has ended and all its output has been read, which may be later than its exit. */
  private hasClosed = false;

  private constructor(private readonly child: ChildProcessByStdio<Writable, Readable, Readable>) {
    createInterface({ input: child.stdout }).on('line', (line) => this.events.push(JSON.parse(line) as ChildEvent));
    child.stderr.on('data', (chunk: Buffer) => (this.errors += chunk.toString()));
    child.once('close', () => (this.hasClosed = true));
    this.exited = once(child, 'close');
  }

  /** @param extraEnv variables to add to this process's environment */
  static start(script: URL, config: object, extraEnv: NodeJS.ProcessEnv = {}): ChildProcess {
    // The child must not inherit Jest's flags, such as its module loader.
    const env = { ...process.env, NODE_OPTIONS: '', ...extraEnv };
    return new ChildProcess(
      spawn(process.execPath, [fileURLToPath(script), JSON.stringify(config)], {
        env,
        stdio: ['pipe', 'pipe', 'pipe'],
      }),
    );
  }

  /** Waits until the process has printed this event. */
  async waitForEvent(event: string): Promise<ChildEvent> {
    const find = (): ChildEvent | undefined => this.events.find((each) => each.event === event);
    await waitFor(() => find() ?? this.hasClosed, { what: `the process says "${event}"` });
    const found = find();
    if (!found) throw new Error(`The process ended before it said "${event}": ${this.errors}`);
    return found;
  }

  get pid(): number | undefined {
    return this.child.pid;
  }

  /** Writes a line to the process's stdin. */
  writeLine(line: string): void {
    this.child.stdin.write(`${line}\n`);
  }

  kill(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Waits for the process to exit. */
  async exit(): Promise<{ code: number | null; signal: string | null }> {
    const [code, signal] = await this.exited;
    return { code: code as number | null, signal: signal as string | null };
  }
}
