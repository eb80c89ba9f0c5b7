#!/usr/bin/env node
// Measures every table of docs/internals/benchmark.md, and writes the figures into the manual and the README, in both languages.
// Arguments choose some of the parts: `node bench/page.ts hot-key load`.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { root } from './lib/options.ts';
import type { Row } from './lib/rounds.ts';
import { setUp } from './lib/setup.ts';

await setUp({ ownLib: true });
// What follows needs the packages.
const { rounded, writeTable } = await import('./lib/pages.ts');

const PARTS: Record<string, () => Promise<unknown>> = {
  // It writes its own tables.
  comparison: () => measure('run.ts'),

  async 'hot-key'() {
    const { rows } = await measure('hot-key.ts', '--rounds', '3');
    const guards = [
      'nestjs-redis-lock',
      'redis-semaphore',
      'redlock-universal',
      'no lock but FOR UPDATE',
      'no lock, all on one node',
    ];
    const figures = guards.map((guard) => rows.find(({ name }: { name: string }) => name === guard).figures);
    await writeTable(
      'node bench/hot-key.ts --rounds 3',
      figures.map(({ perSecond, p99 }) => [perSecond, p99 / 1_000].map(rounded)),
    );
  },

  async transactions() {
    const works = Object.values<{ watched: number; holding?: number }>(await measure('transactions.ts'));
    await writeTable(
      'node bench/transactions.ts',
      works.map(({ watched, holding }) => (holding ? [watched, holding] : [watched]).map((ratio) => ratio.toFixed(2))),
    );
  },

  async overhead() {
    const only = 'semaphore,read-write,memory,decorated';
    const { works } = await measure('run.ts', '--rounds', '3', '--only', only);
    const of = (work: string, name: string) => works[work].find(({ competitor }: Row) => competitor === name).figures;
    const semaphores = [of('semaphore', 'nestjs-redis-lock, semaphore'), of('semaphore', 'redis-semaphore, Semaphore')];
    const readers = ['read/write', 'the same under a plain lock'].map((how) =>
      of('read-write', `nestjs-redis-lock, ${how}`),
    );
    const peers = works.memory.flatMap(({ group, figures }: Row) => (group === 'peer' && figures.bytes) || []);
    const { lockedUs, bareUs } = of('decorated', 'nestjs-redis-lock');
    const rows = [
      semaphores.map(({ opsPerSecond }) => opsPerSecond),
      semaphores.map(({ p99 }) => p99),
      readers.map(({ opsPerSecond }) => opsPerSecond),
      [of('memory', 'nestjs-redis-lock').bytes, Math.min(...peers), Math.max(...peers)],
      [lockedUs, bareUs],
    ];
    await writeTable(
      `npm run bench -- --rounds 3 --only ${only}`,
      rows.map((row) => row.map(rounded)),
    );
  },

  async load() {
    const rows = Object.values<Record<'ratio' | 'heap MB' | 'resident MB', number>>(
      await measure('load.ts', '--nest', '12,11'),
    );
    await writeTable(
      'node bench/load.ts --nest 12,11',
      rows.map((row) => [row.ratio.toFixed(2), rounded(row['heap MB']), rounded(row['resident MB'])]),
      2,
    );
  },

  async startup() {
    const { withoutMs, ratio } = await measure('startup.ts');
    await writeTable('node bench/startup.ts', [[rounded(withoutMs), ratio.toFixed(2)]]);
  },

  async sentences() {
    process.stdout.write(
      'Compare these with the sentences under "Two more costs", "Scheduled tasks" and "Load time":\n',
    );
    for (const script of ['requests.ts', 'idle-tasks.ts', 'watchdog-thread.ts'])
      execFileSync(process.execPath, [`bench/${script}`], { cwd: root, stdio: 'inherit' });
  },
};

/** Runs a script of this folder, shows its report, and returns the JSON in its last line. */
async function measure(script: string, ...args: string[]) {
  const child = spawn(process.execPath, [`bench/${script}`, ...args, '--json'], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text) => (output += text));
  const [status] = await once(child, 'close');
  const lines = output.trimEnd().split('\n');
  const json = status === 0 ? lines.pop() : undefined;
  process.stdout.write(`${lines.join('\n')}\n\n`);
  if (json === undefined) throw new Error(`bench/${script} failed, so its figures weren't written`);
  return JSON.parse(json);
}

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
const unknown = chosen.filter((name) => !Object.hasOwn(PARTS, name));
if (unknown.length > 0)
  throw new Error(`There is no ${unknown.join(', ')}; known are ${Object.keys(PARTS).join(', ')}`);
for (const name of chosen) {
  try {
    await PARTS[name]?.();
  } catch (error) {
    // The other parts take minutes, and are still worth having.
    process.stderr.write(`${name}: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  }
}
