#!/usr/bin/env node
// Measures every table of docs/internals/benchmark.md, and writes the figures into the manual and the README, in both languages.
// Arguments choose some of the parts: `node bench/page.mjs hot-key load`.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { root } from './lib/options.mjs';
import { setUp } from './lib/setup.mjs';

await setUp({ ownLib: true });
// What follows needs the packages.
const { rounded, writeTable } = await import('./lib/pages.mjs');

/** @type {Record<string, () => Promise<unknown>>} */
const PARTS = {
  // It writes its own tables.
  comparison: () => measure('run.mjs'),

  async 'hot-key'() {
    const { rows } = await measure('hot-key.mjs', '--rounds', '3');
    const guards = [
      'nestjs-redis-lock',
      'redis-semaphore',
      'redlock-universal',
      'no lock but FOR UPDATE',
      'no lock, all on one node',
    ];
    const figures = guards.map((guard) => rows.find(({ name }) => name === guard).figures);
    await writeTable(
      'node bench/hot-key.mjs --rounds 3',
      figures.map(({ perSecond, p99 }) => [perSecond, p99 / 1_000].map(rounded)),
    );
  },

  async transactions() {
    const works = Object.values(await measure('transactions.mjs'));
    await writeTable(
      'node bench/transactions.mjs',
      works.map(({ watched, holding }) => (holding ? [watched, holding] : [watched]).map((ratio) => ratio.toFixed(2))),
    );
  },

  async overhead() {
    const only = 'semaphore,read-write,memory,decorated';
    const { works } = await measure('run.mjs', '--rounds', '3', '--only', only);
    const of = (work, name) => works[work].find(({ competitor }) => competitor === name).figures;
    const semaphores = [of('semaphore', 'nestjs-redis-lock, semaphore'), of('semaphore', 'redis-semaphore, Semaphore')];
    const readers = ['read/write', 'the same under a plain lock'].map((how) =>
      of('read-write', `nestjs-redis-lock, ${how}`),
    );
    const peers = works.memory.flatMap(({ group, figures }) => (group === 'peer' && figures.bytes) || []);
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
    const rows = Object.values(await measure('load.mjs', '--nest', '12,11'));
    await writeTable(
      'node bench/load.mjs --nest 12,11',
      rows.map((row) => [row.ratio.toFixed(2), rounded(row['heap MB']), rounded(row['resident MB'])]),
      2,
    );
  },

  async startup() {
    const { withoutMs, ratio } = await measure('startup.mjs');
    await writeTable('node bench/startup.mjs', [[rounded(withoutMs), ratio.toFixed(2)]]);
  },

  async sentences() {
    process.stdout.write('Compare these with the sentences under "Scheduled tasks" and "Load time":\n');
    for (const script of ['idle-tasks.mjs', 'watchdog-thread.mjs'])
      execFileSync(process.execPath, [`bench/${script}`], { cwd: root, stdio: 'inherit' });
  },
};

/** Runs a script of this folder, shows its report, and returns the JSON in its last line. @param {string} script @param {string[]} args */
async function measure(script, ...args) {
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
    await PARTS[name]();
  } catch (error) {
    // The other parts take minutes, and are still worth having.
    process.stderr.write(`${name}: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  }
}
