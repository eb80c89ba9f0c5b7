import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';

const root = join(import.meta.dirname, '../..');
const run = promisify(execFile);

interface Manifest {
  readonly version: string;
  readonly bin: Record<string, string>;
  readonly dependencies: Record<string, string>;
}

describe('The installed command line', () => {
  let project: string;
  let manifest: Manifest;

  beforeAll(async () => {
    project = await mkdtemp(join(tmpdir(), 'redis-lock-bin-'));
    manifest = JSON.parse(await readFile(join(root, 'package.json'), 'utf8')) as Manifest;
    const { stdout } = await run('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', project], {
      cwd: root,
    });
    const [{ filename }] = JSON.parse(stdout) as [{ filename: string }];
    const installed = join(project, 'node_modules/nestjs-redis-lock');
    await mkdir(installed, { recursive: true });
    await run('tar', ['-xzf', join(project, filename), '--strip-components=1', '-C', installed]);
    // Neither Nest nor any other optional peer is installed.
    for (const name of [...Object.keys(manifest.dependencies), 'ioredis']) {
      await symlink(join(root, 'node_modules', name), join(project, 'node_modules', name));
    }
    const link = join(project, 'node_modules/.bin/nestjs-redis-lock');
    await mkdir(dirname(link));
    await symlink(join(installed, manifest.bin['nestjs-redis-lock'] ?? ''), link);
  });

  afterAll(async () => rm(project, { recursive: true }));

  test.each(['module', 'commonjs'])('runs without Nest, in a project of type %s', async (type) => {
    await writeFile(join(project, 'package.json'), JSON.stringify({ name: 'app', type }));
    const { stdout } = await run('npx', ['--no-install', 'nestjs-redis-lock', '--version'], { cwd: project });
    expect(stdout.trim()).toBe(manifest.version);
  });
});
