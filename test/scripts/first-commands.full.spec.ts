import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { findBinary } from '../../testkit/servers/find-binary.mjs';
import { root, run } from '../../testkit/run.mjs';
import { describeIf } from '../support/servers/redis.js';
import { AptMirror } from './apt-mirror.js';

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
/** Hides the machine's own servers. */
const WITHOUT_SERVERS = `
  const fs = require('node:fs');
  const { accessSync } = fs;
  const isHidden = (file) => /[/](redis|valkey|mariadb|mysql)[^/]*$/.test(file) && !file.includes('.servers');
  fs.accessSync = (file, mode) => accessSync(isHidden(file) ? '' : file, mode);
  require('node:module').syncBuiltinESMExports();`;

describe('In a new clone', () => {
  let cwd: string;

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'redis-lock-José 项目-'));
    for (const path of ['scripts/setup', 'testkit', '.gitattributes'])
      await cp(join(root, path), join(cwd, path), { recursive: true });
    for (const [file, content] of Object.entries(FILES)) {
      await mkdir(dirname(join(cwd, file)), { recursive: true });
      await writeFile(join(cwd, file), `${JSON.stringify(content)}\n`);
    }
  });
  afterEach(() => rm(cwd, { recursive: true, force: true }));

  /** Runs the set-up with which an npm script begins, as a user who has no Redis and can't install it. */
  async function setUpFor(script: string, preload = '', more: NodeJS.ProcessEnv = {}): Promise<string> {
    await writeFile(join(cwd, 'machine.cjs'), `process.getuid = () => 1000; ${preload}`);
    const args = scripts[script]?.split(' && ')[0]?.split(' ').slice(1) ?? [];
    const env = { PATH: process.env.PATH, HOME: cwd, TEST_SERVER: 'redis-server=0', npm_config_offline: 'true' };
    return run(process.execPath, ['--require=./machine.cjs', ...args], { cwd, env: { ...env, ...more } });
  }

  test.each(['start', 'conformance'])('npm run %s needs no local server', async (script) => {
    expect(await setUpFor(script)).toContain('Building the example app');
  });

  test('the demo offers Docker for a missing server', async () => {
    await expect(setUpFor('demo')).rejects.toThrow(/\(code 1\)\nredis-server.* not found[^]*docker compose up/);
  });

  describeIf(Boolean(findBinary('apt-get') && findBinary('dpkg-deb')), 'apt-get')('without root or servers', () => {
    let mirror: AptMirror;
    beforeEach(async () => {
      mirror = await AptMirror.create();
      await mirror.add('redis-tools', { 'usr/bin/redis-check-rdb': 'echo "redis $*"' });
      await mirror.add(
        'redis-server',
        { 'usr/bin/redis-server': 'exec "${0%/*}/redis-check-rdb" "$@"' },
        'redis-tools',
      );
      await mirror.add('mariadb-server-core', {
        'usr/sbin/mariadbd': 'echo "$* $LD_LIBRARY_PATH"',
        'usr/lib/any-linux-gnu/library': '',
      });
      await mirror.add('mariadb-server', { 'usr/bin/mariadb-install-db': 'echo "$PWD $*"' }, 'mariadb-server-core');
    });
    afterEach(() => mirror.remove());

    const setUp = (env: NodeJS.ProcessEnv = {}): Promise<string> =>
      setUpFor('demo', WITHOUT_SERVERS, { TEST_SERVER: '', APT_CONFIG: mirror.config, ...env });
    const start = (name: string): Promise<string> => run(join(cwd, '.servers/start', name), ['a b']);
    const unpacked = async (): Promise<string[]> => (await readdir(join(cwd, '.servers/start'))).sort();

    test('both are unpacked into the clone, once, even with a postgres:// URL', async () => {
      const env = { DATABASE_URL: 'postgres://127.0.0.1/shop' };
      expect(await setUp(env)).toContain('Unpacking redis-server and mariadb-server');
      const usr = join(cwd, '.servers/start') + '/../usr';
      expect(await start('redis-server')).toBe('redis a b\n');
      expect(await start('mariadbd')).toMatch(`a b --basedir=${usr} `);
      expect(await start('mariadbd')).toMatch(`${usr}/lib/any-linux-gnu`);
      expect(await start('mariadb-install-db')).toBe(`${join(cwd, '.servers/usr')} a b --basedir=.\n`);
      expect(await readdir(join(cwd, '.servers'))).toEqual(['start', 'usr']);
      expect(await setUp(env)).not.toContain('Unpacking');
    });

    test('only the missing one is unpacked, and the other when it is needed', async () => {
      await setUp({ DATABASE_URL: 'mysql://127.0.0.1/shop' });
      expect(await unpacked()).toEqual(['redis-server']);
      await setUp();
      expect(await unpacked()).toEqual(['mariadb-install-db', 'mariadbd', 'redis-server']);
    });

    test('the parts of a server that are installed are unpacked too', async () => {
      await mirror.markInstalled('redis-tools', 'mariadb-server-core');
      await setUp();
      expect(await unpacked()).toEqual(['mariadb-install-db', 'mariadbd', 'redis-server']);
    });

    test('what an interrupted set-up has downloaded is ignored', async () => {
      await mkdir(join(cwd, '.servers/temporary/archives'), { recursive: true });
      await writeFile(join(cwd, '.servers/temporary/archives/redis-server_0.deb'), 'stale');
      await setUp();
      expect(await unpacked()).toContain('redis-server');
    });

    test.each([
      ["a package can't be had", 'missing-library', 'true'],
      ["a server doesn't run", '', 'exit 127'],
    ])('the advice is printed each time if %s', async (_, depends, script) => {
      await mirror.add('redis-server', { 'usr/bin/redis-server': script }, depends);
      const advice = /failed \(code 1\d\d\)[^]*redis-server and mariadb-server not found[^]*sudo apt-get install/;
      await expect(setUp()).rejects.toThrow(advice);
      await expect(setUp()).rejects.toThrow(advice);
      expect(await readdir(join(cwd, '.servers'))).not.toContain('temporary');
    });
  });

  test.each(['demo', 'test', 'test:long'])('on Windows, npm run %s says first of all to use WSL', async (script) => {
    await expect(setUpFor(script, ON_WINDOWS)).rejects.toThrow(/\(code 1\)\n.*Use WSL.*\n$/);
  });

  test("on Windows, Node's path doesn't go through a shell, which would split it", async () => {
    const node = join(cwd, 'Program Files');
    await symlink(process.execPath, node);
    const program = `${ON_WINDOWS}
      const { run } = await import('./testkit/run.mjs');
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
    run('node_modules/.bin/jest', ['test/support/time/wait-for.spec.ts'], { env: { ...process.env, NODE_OPTIONS } });
  await expect(jest('')).rejects.toThrow(/npm test -- <spec>.*NODE_OPTIONS=--experimental-vm-modules/);
  expect(await jest('--experimental-vm-modules')).toContain('1 passed');
}, 180_000);
