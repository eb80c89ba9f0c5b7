import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { accepts } from './accepts.js';
import { waitFor } from '../support/time/wait-for.js';

const ROOT = new URL('../../', import.meta.url);

/** A set-up whose program starts another that never ends, as an `npm ci` that has much to do. The port where it listens is in `<name>.port`. */
const SET_UP = `
  import { oneAtATime } from '${new URL('scripts/setup/one-at-a-time.mjs', ROOT).href}';
  import { Janitor } from '${new URL('testkit/janitor.mjs', ROOT).href}';
  import { run } from '${new URL('testkit/run.mjs', ROOT).href}';
  const [name] = process.argv.slice(1);
  const program = \`const server = require('net').createServer().listen(0, '127.0.0.1', () =>
    require('fs').writeFileSync(process.argv[1], String(server.address().port)));\`;
  const command = ['-c', '"$0" "$@"; true', process.execPath, '-e', program, name + '.port'];
  const work = () => run('/bin/sh', command, { janitor: new Janitor() });
  await oneAtATime(work, 'set-up.pid');`;

let folder: string;
const setUps: ChildProcess[] = [];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'redis-lock-set-up-'));
});
afterEach(async () => {
  for (const setUp of setUps.splice(0)) setUp.kill('SIGKILL');
  await rm(folder, { recursive: true, force: true });
});

function startSetUp(name: string): { setUp: ChildProcess; output: () => string } {
  const setUp = spawn(process.execPath, ['--input-type=module', '-e', SET_UP, join(folder, name)], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  setUps.push(setUp);
  let output = '';
  setUp.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  return { setUp, output: () => output };
}

async function portOf(name: string): Promise<number> {
  const file = join(folder, `${name}.port`);
  // It is empty for a moment while it is written.
  return waitFor(() => (existsSync(file) && Number(readFileSync(file, 'utf8'))) || undefined, { timeoutMs: 60_000 });
}

test('a setup waits for another setup; if that one is killed, its child processes end and the waiting setup starts', async () => {
  const first = startSetUp('first');
  const port = await portOf('first');
  expect(await accepts(port)).toBe(true);
  const second = startSetUp('second');
  await waitFor(() => second.output().includes('waiting for it'), { timeoutMs: 60_000 });
  expect(existsSync(join(folder, 'second.port'))).toBe(false);

  first.setUp.kill('SIGKILL');
  await waitFor(async () => !(await accepts(port)));
  expect(await accepts(await portOf('second'))).toBe(true);
});
