import { readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, posix } from 'node:path';
import { root } from '../../../testkit/run.mjs';

export const LIBRARY = 'nestjs-redis-lock';

interface Manifest {
  readonly exports: Record<string, string | { import: { default: string } }>;
}

/** A built copy of this repository. It finds its workspaces by name, wherever that commit keeps them. */
export class Checkout {
  constructor(
    readonly name: string,
    readonly folder: string,
  ) {}

  workspace(name: string): string {
    return realpathSync(join(this.folder, 'node_modules', name));
  }

  private get manifest(): Manifest {
    return JSON.parse(readFileSync(join(this.workspace(LIBRARY), 'package.json'), 'utf8')) as Manifest;
  }

  /** The built file of each module of the library, by its import path. */
  get entries(): Map<string, string> {
    return new Map(
      Object.entries(this.manifest.exports).flatMap(([path, target]) =>
        typeof target === 'string'
          ? []
          : [[posix.join(LIBRARY, path), join(this.workspace(LIBRARY), target.import.default)]],
      ),
    );
  }

  /** Imports a package as this checkout has it. Jest would map the library's name to today's sources. */
  async import<Module>(name: string): Promise<Module> {
    const file = name.startsWith(LIBRARY)
      ? this.entries.get(name)
      : createRequire(join(this.folder, 'package.json')).resolve(name);
    if (!file) throw new Error(`${this.name} has no ${name}`);
    return (await import(file)) as Module;
  }
}

export const today = new Checkout('today', root);
