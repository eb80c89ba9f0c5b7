import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Janitor } from './janitor.mjs';
import { root, run } from './run.mjs';

const CACHE = 'node_modules/.cache';

/** A copy of the checkout with its packages and builds. It is deleted when this process ends. */
export class CheckoutCopy {
  folder = mkdtempSync(join(tmpdir(), 'redis-lock-copy-'));
  #janitor = new Janitor(this.folder);

  /** @param options `linked`: shares the files if it can, so don't change their contents */
  static async make({ linked = false }: { linked?: boolean } = {}) {
    const copy = new CheckoutCopy();
    // Hard links can't cross file systems.
    const flags = linked && statSync(root).dev === statSync(copy.folder).dev ? '-al' : '-a';
    await copy.#add('.', flags, ['node_modules', '.setup.pid']);
    await copy.#add('node_modules', flags, ['.cache']);
    await copy.#add(`${CACHE}/redis-lock`, '-a', []);
    // Servers and the last release are large, and don't depend on the installed packages.
    for (const name of ['servers', 'releases']) {
      mkdirSync(join(root, CACHE, name), { recursive: true });
      symlinkSync(join(root, CACHE, name), join(copy.folder, CACHE, name));
    }
    return copy;
  }

  /** @param flags of cp */
  async #add(folder: string, flags: string, except: string[]) {
    const [cwd, target] = [join(root, folder), join(this.folder, folder)];
    mkdirSync(target, { recursive: true });
    await run('cp', [flags, ...readdirSync(cwd).filter((name) => !except.includes(name)), target], { cwd });
  }

  /**
   * Runs a program in the copy, on this process's terminal.
   *
   * @returns its exit code
   */
  async run(program: string, args: string[]): Promise<number> {
    const child = spawn(program, args, { cwd: this.folder, stdio: 'inherit' });
    this.#janitor.watch(child.pid);
    const [code] = await once(child, 'exit');
    this.#janitor.watch(undefined);
    return code ?? 1;
  }
}
