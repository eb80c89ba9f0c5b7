import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child } from './child.mjs';
import { freePort } from './free-port.mjs';
import { Janitor } from './janitor.mjs';

const readyWithinMs = 30_000;
const endsWithinMs = 5_000;
const attempts = 5;

/** Servers refuse to run as root unless told so. */
export const userArgs = process.getuid?.() === 0 ? ['--user=root'] : [];

/**
 * A private server: a process with a port and a temporary folder of its own, of which nothing is left behind, not
 * even when our own process is killed. A server that nobody stopped does not keep our process alive.
 */
export class ServerProcess {
  /** @type {Child | undefined} */
  #child;
  /** @type {Promise<void> | undefined} */
  #stopping;
  #janitor;

  /** @param {number} port */
  constructor(port) {
    this.port = port;
    // A short path: a socket's path has room for about 100 characters, and macOS' own folder takes half of them.
    this.directory = mkdtempSync(join(tmpdir().length < 60 ? tmpdir() : '/tmp', 'redis-lock-'));
    this.#janitor = new Janitor(this.directory);
  }

  /** Undefined while it does not run. */
  get pid() {
    return this.#child?.ending === undefined ? this.#child?.pid : undefined;
  }

  /** How it ended, such as `SIGTERM` or `code 1`. Undefined while it runs. */
  get ending() {
    return this.#child?.ending;
  }

  /** What it printed since it was started last: the last 20,000 characters. */
  get output() {
    return this.#child?.output ?? '';
  }

  /**
   * How it is started, and what it prints once it accepts commands.
   *
   * @protected
   * @returns {{ program: string, args: string[], ready: RegExp, env?: NodeJS.ProcessEnv, uid?: number }} `env`: beside our own
   */
  command() {
    throw new Error('Not implemented');
  }

  /** Starts it, and returns when it accepts commands. */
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

  /** Stops its clock, so to say: it answers nothing until `resume`. Connections stay open. */
  pause() {
    this.#child?.kill('SIGSTOP');
  }

  resume() {
    this.#child?.kill('SIGCONT');
  }

  /** Kills it without any warning, and returns when it is gone. Its port and its folder stay: see `restart`. */
  async kill() {
    this.#child?.kill('SIGKILL');
    await this.#child?.stop();
  }

  /**
   * Lets it finish what it does, and returns when it has ended. Its port and its folder stay: see `start`.
   *
   * @param {number} [withinMs] after that it is killed
   */
  async end(withinMs = endsWithinMs) {
    await this.#child?.stop(withinMs);
  }

  /** Starts it again in the same folder, at the same port; what it kept in memory is lost. */
  async restart() {
    await this.kill();
    await this.start();
  }

  /** Ends it for good, and deletes its folder. May be called at any time and any number of times. */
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
 * Starts a server at a free port; takes another one when somebody was faster.
 *
 * @template {ServerProcess} T
 * @param {(port: number) => T} create
 * @param {{ port?: number, busOffset?: number }} [options] `port`: this one and no other; `busOffset`: see {@link freePort}
 * @returns {Promise<T>}
 */
export async function startServer(create, { port, busOffset } = {}) {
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
