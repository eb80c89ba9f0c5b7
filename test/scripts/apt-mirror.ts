import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from '../../testkit/run.mjs';

/** A folder of small packages. With `APT_CONFIG` set to `config`, apt knows nothing else, and nothing of this machine. */
export class AptMirror {
  private readonly packages = new Map<string, { control: string; file: string }>();

  private constructor(private readonly folder: string) {}

  static async create(): Promise<AptMirror> {
    const folder = await mkdtemp(join(tmpdir(), 'redis-lock-apt-'));
    const mirror = new AptMirror(folder);
    const settings = { 'Dir::Etc': folder, 'Dir::State': folder, 'Dir::State::status': join(folder, 'status') };
    const lines = Object.entries(settings).map(([name, value]) => `${name} "${value}";\n`);
    await writeFile(mirror.config, lines.join(''));
    await writeFile(join(folder, 'sources.list'), `deb [trusted=yes] copy:${folder} ./\n`);
    await mirror.markInstalled();
    return mirror;
  }

  get config(): string {
    return join(this.folder, 'config');
  }

  /** Adds or replaces a package. `scripts` has the text of a shell script for each path. */
  async add(name: string, scripts: Record<string, string>, depends = ''): Promise<void> {
    const control =
      `Package: ${name}\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n` +
      (depends && `Depends: ${depends}\n`);
    const files = Object.entries(scripts).map(([path, script]) => [path, `#!/bin/sh\n${script}\n`] as const);
    for (const [path, text] of [...files, ['DEBIAN/control', control] as const]) {
      await mkdir(dirname(join(this.folder, name, path)), { recursive: true, mode: 0o755 });
      await writeFile(join(this.folder, name, path), text, { mode: 0o755 });
    }
    await run('dpkg-deb', ['--build', name], { cwd: this.folder });
    const bytes = await readFile(join(this.folder, `${name}.deb`));
    const hash = createHash('sha256').update(bytes).digest('hex');
    this.packages.set(name, { control, file: `Filename: ./${name}.deb\nSize: ${bytes.length}\nSHA256: ${hash}\n` });
    const index = [...this.packages.values()].map((each) => each.control + each.file);
    await writeFile(join(this.folder, 'Packages'), index.join('\n'));
  }

  async markInstalled(...names: string[]): Promise<void> {
    const entries = names.map((name) => `${this.packages.get(name)?.control}Status: install ok installed\n`);
    await writeFile(join(this.folder, 'status'), entries.join('\n'));
  }

  async remove(): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}
