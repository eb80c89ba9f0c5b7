import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Janitor } from '../../testkit/janitor.mjs';
import { run } from '../../testkit/run.mjs';

/** A command can be the whole quick suite. */
const commandWithinMs = 20 * 60_000;

/** A temporary project that uses the package. It's outside the repository and has its own dependencies. */
export class Project {
  /** The folder that contains the project's package.json. */
  folder;
  #janitor;
  #latest;

  /** @param latest whether to install newer versions than the pinned ones */
  constructor(name: string, latest = false) {
    this.#latest = latest;
    this.folder = mkdtempSync(join(tmpdir(), `redis-lock-matrix-${name}-`));
    this.#janitor = new Janitor(this.folder);
  }

  /** Kills the project's running command and deletes its folder. */
  remove() {
    return this.#janitor.finish();
  }

  /** @param content an object becomes JSON */
  write(path: string, content: string | object) {
    const file = join(this.folder, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content, null, 2));
  }

  /** @param manifest extra fields for package.json */
  async install(packages: Record<string, string>, tarball: string, manifest: object = {}) {
    const dependencies = { ...this.versionsOf(packages), 'nestjs-redis-lock': `file:${tarball}` };
    this.write('package.json', { name: 'app', private: true, ...manifest, dependencies });
    await this.npmInstall();
  }

  async npmInstall(...added: string[]) {
    const cache = this.#latest ? '--prefer-online' : '--prefer-offline';
    await this.run('npm', ['install', cache, '--no-audit', '--no-fund', '--loglevel=error', ...added]);
  }

  /** Returns the versions or ranges to put in package.json. */
  versionsOf(packages: Record<string, string>) {
    const widen = (version: string) => (this.#latest ? version.replace(/^\d+\.\d+\.\d+$/, '^$&') : version);
    return Object.fromEntries(Object.entries(packages).map(([name, version]) => [name, widen(version)]));
  }

  /**
   * Runs a program in the project's folder.
   *
   * @throws if the program fails. The error includes its output.
   */
  async run(program: string, args: string[], env?: NodeJS.ProcessEnv) {
    const options = { cwd: this.folder, env: { ...outsideOfNpm(), ...env }, timeout: commandWithinMs };
    return run(program, args, { ...options, janitor: this.#janitor });
  }

  /** @param name a binary from an installed package */
  async bin(name: string, args: string[], env?: NodeJS.ProcessEnv) {
    return this.run('npm', ['exec', '--no', '--', name, ...args], env);
  }
}

/** Returns `process.env` without the variables that `npm run` sets for this repository. */
export function outsideOfNpm() {
  const own = Object.entries(process.env).filter(
    ([name]) => !/^(npm_(package|lifecycle|config_local)|INIT_CWD)/.test(name),
  );
  return { ...Object.fromEntries(own), NODE_PATH: undefined, NODE_OPTIONS: undefined, NO_COLOR: '1' };
}
