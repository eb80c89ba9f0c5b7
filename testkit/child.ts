import { spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Janitor } from './janitor.mjs';

/** A child process that is killed however this process exits, and that doesn't keep this process alive. */
export class Child {
  #process;
  #closed;
  #name;
  /** The last 20,000 characters of the child's output. */
  output = '';
  /** Why the child exited; undefined while it runs. */
  ending: string | undefined;

  constructor(program: string, args: string[], options?: SpawnOptions, janitor: Janitor = new Janitor()) {
    this.#name = program;
    // Detached, so that Ctrl-C reaches only this process, which can then finish its work before the child exits.
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options, detached: true });
    this.#process = child;
    child.unref();
    for (const stream of [child.stdout, child.stderr]) {
      (stream as Socket | null)?.unref();
      stream?.on('data', (chunk) => (this.output = `${this.output}${chunk}`.slice(-20_000)));
    }
    janitor.watch(child.pid);
    this.#closed = once(child, 'close').then(
      ([code, signal]) => {
        this.ending = signal ?? `code ${code}`;
        janitor.watch(undefined);
      },
      (error) => {
        this.ending = String(error);
      },
    );
  }

  get pid() {
    return this.#process.pid;
  }

  /**
   * Waits until the child's output matches `pattern`.
   *
   * @throws if the child exits first, or the wait times out.
   */
  async printed(pattern: RegExp, withinMs = 60_000) {
    for (const deadline = performance.now() + withinMs; ; await sleep(10)) {
      const found = pattern.exec(this.output);
      if (found) return found;
      if (this.ending) throw new Error(`${this.#name} ended (${this.ending})\n${this.output}`);
      if (performance.now() < deadline) continue;
      throw new Error(`${this.#name} did not print ${String(pattern)} within ${withinMs / 1_000} s\n${this.output}`);
    }
  }

  kill(signal: NodeJS.Signals) {
    this.#process.kill(signal);
  }

  /**
   * Stops the child gracefully and waits for it to exit. Safe to call repeatedly.
   *
   * @param withinMs the grace period before SIGKILL
   */
  async stop(withinMs = 15_000) {
    if (this.ending) return;
    this.#process.ref();
    this.kill('SIGCONT');
    this.kill('SIGTERM');
    const timer = setTimeout(() => this.kill('SIGKILL'), withinMs);
    await this.#closed;
    clearTimeout(timer);
  }
}
