import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { findBinary } from '../../scripts/lib/find-binary.mjs';
import { root, run } from '../../scripts/lib/run.mjs';
import { describeIf } from '../support/redis.js';

const { scripts } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8')) as {
  scripts: Record<string, string>;
};

/** What the set-up reads in a clone, with nothing to install or build. */
const FILES = {
  'package.json': { scripts: { 'build:lib': 'true', 'build:app': 'true' } },
  'package-lock.json': { packages: {} },
  'tsconfig.base.json': {},
  'nest-cli.json': {},
  'libs/index.json': {},
  'apps/index.json': {},
};
const ON_WINDOWS = "Object.defineProperty(process, 'platform', { value: 'win32' });";

describe('In a new clone', () => {
  let cwd: string;

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'redis-lock-José 项目-'));
    for (const path of ['scripts/setup', 'scripts/lib', '.gitattributes'])
      await cp(join(root, path), join(cwd, path), { recursive: true });
    for (const [file, content] of Object.entries(FILES)) {
      await mkdir(dirname(join(cwd, file)), { recursive: true });
      await writeFile(join(cwd, file), `${JSON.stringify(content)}\n`);
    }
  });
  afterEach(() => rm(cwd, { recursive: true, force: true }));

  /** Runs the set-up with which an npm script begins, as a user who has no Redis and can't install it. */
  async function setUpFor(script: string, preload = ''): Promise<string> {
    await writeFile(join(cwd, 'machine.cjs'), `process.getuid = () => 1000; ${preload}`);
    const args = scripts[script]?.split(' && ')[0]?.split(' ').slice(1) ?? [];
    const env = { PATH: process.env.PATH, HOME: cwd, TEST_SERVER: 'redis-server=0', npm_config_offline: 'true' };
    return run(process.execPath, ['--require=./machine.cjs', ...args], { cwd, env });
  }

  test.each(['start', 'conformance'])('npm run %s needs no local server', async (script) => {
    expect(await setUpFor(script)).toContain('Building the example app');
  });

  test('the demo offers Docker for a missing server', async () => {
    await expect(setUpFor('demo')).rejects.toThrow(/redis-server.* not found[^]*docker compose up/);
  });

  test.each(['demo', 'test', 'test:long'])('on Windows, npm run %s says first of all to use WSL', async (script) => {
    await expect(setUpFor(script, ON_WINDOWS)).rejects.toThrow(/\(code 1\)\n.*Use WSL.*\n$/);
  });

  test("on Windows, Node's path doesn't go through a shell, which would split it", async () => {
    const node = join(cwd, 'Program Files');
    await symlink(process.execPath, node);
    const program = `${ON_WINDOWS}
      const { run } = await import('./scripts/lib/run.mjs');
      process.stdout.write(await run(process.argv[1], ['--version']));`;
    expect(await run(process.execPath, ['--input-type=module', '-e', program, node], { cwd })).toBe(
      `${process.version}\n`,
    );
  });

  describeIf(findBinary('git') !== undefined, 'git')('with core.autocrlf', () => {
    test('files keep their line endings', async () => {
      for (const command of ['init', 'add nest-cli.json', 'checkout-index --all --prefix=out/'])
        await run('git', ['-c', 'core.autocrlf=true', ...command.split(' ')], { cwd, env: { PATH: process.env.PATH } });
      expect(await readFile(join(cwd, 'out/nest-cli.json'), 'utf8')).toBe('{}\n');
    });
  });
});

test('Jest without npm test names the flag that it needs, and passes with it', async () => {
  const jest = (NODE_OPTIONS: string): Promise<string> =>
    run('node_modules/.bin/jest', ['test/support/wait-for.spec.ts'], { env: { ...process.env, NODE_OPTIONS } });
  await expect(jest('')).rejects.toThrow(/npm test -- <spec>.*NODE_OPTIONS=--experimental-vm-modules/);
  expect(await jest('--experimental-vm-modules')).toContain('1 passed');
}, 180_000);
