import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Janitor } from './janitor.mjs';
import { root, run } from './run.mjs';

/** A copy of the checkout with its packages and builds. It is deleted when this process ends. */
export class CheckoutCopy {
  folder = mkdtempSync(join(tmpdir(), 'redis-lock-copy-'));
  #janitor = new Janitor(this.folder);

  /** @param {{ linked?: boolean }} [options] `linked`: shares the files if it can, so don't change their contents */
  static async make({ linked = false } = {}) {
    const copy = new CheckoutCopy();
    const cp = (/** @type {string} */ flags) => run('cp', [flags, `${root}.`, copy.folder]);
    await cp(linked ? '-al' : '-a').catch(() => {
      // Hard links can't cross file systems.
      rmSync(copy.folder, { recursive: true });
      return cp('-a');
    });
    return copy;
  }

  /**
   * Runs a program in the copy, on this process's terminal.
   *
   * @param {string} program @param {string[]} args
   * @returns {Promise<number>} its exit code
   */
  async run(program, args) {
    const child = spawn(program, args, { cwd: this.folder, stdio: 'inherit' });
    this.#janitor.watch(child.pid);
    const [code] = await once(child, 'exit');
    this.#janitor.watch(undefined);
    return code ?? 1;
  }
}
