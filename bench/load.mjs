#!/usr/bin/env node
// What it costs to load the library: medians of fresh processes. `--project <folder>` uses the packages installed there.
/* oxlint-disable no-console */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { root } from '../scripts/lib/run.mjs';
import { median } from './lib/numbers.mjs';

const { values } = parseArgs({
  options: { project: { type: 'string', default: root }, rounds: { type: 'string', default: '15' } },
});
const input = readFileSync(new URL('load/probe.cjs', import.meta.url));
const COLUMNS = ['Node, Nest, ioredis: CPU ms', 'library: CPU ms', 'ratio', 'heap MB', 'resident MB'];

/** @param {string} how @returns {Record<string, number>} */
function measure(how) {
  const args = ['--expose-gc', '--input-type=commonjs', '-', how, 'nestjs-redis-lock'];
  const rounds = Array.from({ length: Number(values.rounds) }, () =>
    JSON.parse(execFileSync(process.execPath, args, { cwd: values.project, input, encoding: 'utf8' })),
  );
  return Object.fromEntries(
    COLUMNS.map((name, i) => [name, Number(median(rounds.map((round) => round[i])).toFixed(2))]),
  );
}

console.table({ require: measure('require'), import: measure('import') });
console.log('Targets: a ratio of at most 0.15, and at most 8 MB.');
