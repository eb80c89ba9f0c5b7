import { spawn } from 'node:child_process';
import { once } from 'node:events';

// Kills the process group, or only the process if it isn't a group leader.
const script = `
while read -r line; do pid=$line; done
[ -z "$pid" ] || kill -s KILL -- "-$pid" || kill -s KILL "$pid"
[ -z "$1" ] || rm -rf "$1" || { sleep 1; rm -rf "$1"; }`;

/**
 * Cleans up after a child process, however this process exits. An exit handler wouldn't run after SIGKILL, so a
 * separate shell reads from a pipe. When the pipe closes, the shell kills the process last passed to `watch`, along
 * with its children, and deletes the folder.
 */
export class Janitor {
  #shell;
  #exited;

  /** @param {string} [folder] deleted recursively during cleanup */
  constructor(folder = '') {
    // Detached, so that Ctrl-C doesn't kill the shell before it can clean up.
    this.#shell = spawn('/bin/sh', ['-c', script, 'janitor', folder], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      cwd: '/',
    });
    this.#shell.unref();
    const pipe = /** @type {import('node:net').Socket} */ (this.#shell.stdin);
    pipe.unref();
    pipe.on('error', () => {}); // writes fail if the shell was killed
    // Windows has no /bin/sh, so there a child process outlives a killed parent.
    this.#exited = once(this.#shell, 'exit').catch(() => {});
  }

  /** @param {number | undefined} pid the process to kill at the end; undefined when it has ended */
  watch(pid) {
    this.#shell.stdin?.write(`${pid ?? ''}\n`);
  }

  /** Runs the cleanup now and waits for it to finish. */
  async finish() {
    this.#shell.ref();
    this.#shell.stdin?.end();
    await this.#exited;
  }
}
