import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';

const { prepack, postprepare } = createRequire(import.meta.url)('../../package.json').scripts;

/** The layout of this repository, with a build that only needs its tool to be installed. */
const FILES = {
  'package.json': {
    name: 'library',
    version: '1.0.0',
    workspaces: ['app'],
    scripts: { prepack, postprepare, 'build:lib': 'cp -RL node_modules/typescript-7/. dist' },
    devDependencies: { rolldown: 'file:tool', 'typescript-7': 'file:tool' },
  },
  'app/package.json': { name: 'app', dependencies: { library: 'file:..' } },
  'tool/package.json': { name: 'rolldown', version: '1.0.0' },
  'libs/redis-lock/dist/index.json': {},
  'package-lock.json': {},
  'tsconfig.base.json': {},
  'nest-cli.json': {},
};

let cwd: string;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'redis-lock-prepare-'));
  for (const folder of ['scripts/setup', 'testkit'])
    await cp(join(import.meta.dirname, '../..', folder), join(cwd, folder), { recursive: true });
  for (const [file, content] of Object.entries(FILES)) {
    await mkdir(dirname(join(cwd, file)), { recursive: true });
    await writeFile(join(cwd, file), JSON.stringify(content));
  }
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

async function npm(command: string, mode: string): Promise<void> {
  const env = { PATH: process.env['PATH'], HOME: cwd, NODE_ENV: mode, npm_config_offline: 'true' };
  await promisify(execFile)('npm', [...command.split(' '), '--no-update-notifier'], { cwd, env });
}

test.each([
  { command: 'install --omit=dev', mode: 'development', hasDist: false, builds: false },
  { command: 'install', mode: 'production', hasDist: true, builds: false },
  { command: 'install', mode: 'production', hasDist: false, builds: true },
  { command: 'pack', mode: 'production', hasDist: true, builds: true },
])(
  'npm $command works with NODE_ENV=$mode (has dist: $hasDist, builds: $builds)',
  async ({ command, mode, hasDist, builds }) => {
    if (hasDist) await mkdir(join(cwd, 'dist'));
    await npm(command, mode);
    expect(existsSync(join(cwd, 'dist/package.json'))).toBe(builds);
  },
  120_000,
);

describe('In a clone that has built another commit, with fewer build tools', () => {
  beforeEach(async () => {
    await cp(join(cwd, 'tool'), join(cwd, 'node_modules/rolldown'), { recursive: true });
    await mkdir(join(cwd, 'dist'));
  });

  test('npm pack builds again', async () => {
    await npm('pack', 'development');
    expect(existsSync(join(cwd, 'dist/package.json'))).toBe(true);
  }, 120_000);

  test.each([
    ['install --omit=dev', 'development'],
    ['install', 'production'],
  ])(
    'npm %s with NODE_ENV=%s fetches no build tool',
    async (command, mode) => {
      await npm(command, mode);
      expect(existsSync(join(cwd, 'node_modules/typescript-7'))).toBe(false);
    },
    120_000,
  );
});
