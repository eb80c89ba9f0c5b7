import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child } from '../child.ts';
import { freePort } from './free-port.ts';
import { Janitor } from '../janitor.mjs';

/** A very busy machine can take more than 30 s. A process that exits is noticed at once. */
export const readyWithinMs = 120_000;
const endsWithinMs = 5_000;
const attempts = 5;

/** Servers refuse to run as root unless given this flag. */
export const userArgs = process.getuid?.() === 0 ? ['--user=root'] : [];

/**
 * A private server: a process with its own port and temporary folder. The process and the folder are cleaned up even if
 * this process is killed. A running server doesn't keep this process alive.
 */
export class ServerProcess {
  port: number;
  directory;
  #child: Child | undefined;
  #stopping: Promise<void> | undefined;
  #janitor;

  constructor(port: number) {
    this.port = port;
    // Keep the path short: socket paths are limited to about 100 characters, and macOS's temp folder uses half.
    this.directory = mkdtempSync(join(tmpdir().length < 60 ? tmpdir() : '/tmp', 'redis-lock-'));
    this.#janitor = new Janitor(this.directory);
  }

  /** Undefined while the server isn't running. */
  get pid() {
    return this.#child?.ending === undefined ? this.#child?.pid : undefined;
  }

  /** How the server exited, such as `SIGTERM` or `code 1`. Undefined while it runs. */
  get ending() {
    return this.#child?.ending;
  }

  /** The last 20,000 characters of output since the latest start. */
  get output() {
    return this.#child?.output ?? '';
  }

  /**
   * Returns the command that starts the server, and the output that signals readiness.
   *
   * @returns `env` is added to `process.env`
   */
  protected command(): { program: string; args: string[]; ready: RegExp; env?: NodeJS.ProcessEnv; uid?: number } {
    throw new Error('Not implemented');
  }

  /** Starts the server, and returns when it accepts commands. */
  async start() {
    if (this.#stopping || this.pid) throw new Error(`The server at port ${this.port} runs, or was stopped for good`);
    const { program, args, ready, env, uid } = this.command();
    const options = { cwd: this.directory, env: { ...process.env, ...env }, uid };
    this.#child = new Child(program, args, options, this.#janitor);
    try {
      await this.#child.printed(ready, readyWithinMs);
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  /** Suspends the server, which doesn't reply until `resume`. Connections stay open. */
  pause() {
    this.#child?.kill('SIGSTOP');
  }

  resume() {
    this.#child?.kill('SIGCONT');
  }

  /** Sends SIGKILL and waits for the server to exit. Keeps the port and the folder: see `restart`. */
  async kill() {
    this.#child?.kill('SIGKILL');
    await this.#child?.stop();
  }

  /**
   * Stops the server gracefully and waits for it to exit. Keeps the port and the folder: see `start`.
   *
   * @param withinMs the grace period before SIGKILL
   */
  async end(withinMs: number = endsWithinMs) {
    await this.#child?.stop(withinMs);
  }

  /** Kills and restarts the server with the same folder and port. Data in memory is lost. */
  async restart() {
    await this.kill();
    await this.start();
  }

  /** Stops the server permanently and deletes its folder. Safe to call at any time, and repeatedly. */
  stop() {
    this.#stopping ??= this.#finish();
    return this.#stopping;
  }

  async #finish() {
    await this.end();
    await this.#janitor.finish();
  }

  [Symbol.asyncDispose]() {
    return this.stop();
  }
}

/**
 * Starts a server on a free port. Retries on a new port if another process binds it first.
 *
 * @param options `port`: use only this port; `busOffset`: see {@link freePort}
 */
export async function startServer<T extends ServerProcess>(
  create: (port: number) => T,
  { port, busOffset }: { port?: number; busOffset?: number } = {},
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const server = create(port ?? (await freePort(busOffset)));
    try {
      await server.start();
      return server;
    } catch (error) {
      await server.stop();
      const taken = /address already in use/i.test(server.output);
      if (!taken || port !== undefined || attempt === attempts) throw error;
    }
  }
}
