#!/usr/bin/env node
// What it costs to load the library: medians of fresh processes. `--project <folder>` uses the packages installed there,
// and `--nest 12,11` installs those versions in temporary projects. `--json`: one object as the last line.
/* oxlint-disable no-console */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { npm, root } from '../testkit/run.mjs';
import { median } from './lib/numbers.ts';

const { values } = parseArgs({
  options: {
    project: { type: 'string', default: root },
    nest: { type: 'string' },
    rounds: { type: 'string', default: '15' },
    json: { type: 'boolean', default: false },
  },
});
const input = readFileSync(new URL('load/probe.cjs', import.meta.url));
const COLUMNS = ['Node, Nest, ioredis: CPU ms', 'library: CPU ms', 'ratio', 'heap MB', 'resident MB'];
const WAYS = ['import', 'require'];

function measure(how: string, project: string): Record<string, number> {
  const args = ['--expose-gc', '--input-type=commonjs', '-', how, 'nestjs-redis-lock'];
  const rounds = Array.from({ length: Number(values.rounds) }, () =>
    JSON.parse(execFileSync(process.execPath, args, { cwd: project, input, encoding: 'utf8' })),
  );
  return Object.fromEntries(
    COLUMNS.map((name, i) => [name, Number(median(rounds.map((round) => round[i])).toFixed(2))]),
  );
}

/** Installs a version of Nest and this build. */
async function install(nest: string, project: string) {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const packages = [
    ...['common', 'core'].map((name) => `@nestjs/${name}@${nest}`),
    ...['ioredis', 'reflect-metadata', 'rxjs'].map((name) => `${name}@${devDependencies[name]}`),
    ...Object.entries(dependencies).map((dependency) => dependency.join('@')),
  ];
  await npm(['install', '--prefix', project, '--ignore-scripts', '--no-audit', '--no-fund', ...packages], 2);
  for (const path of ['package.json', 'dist'])
    cpSync(join(root, path), join(project, 'node_modules/nestjs-redis-lock', path), { recursive: true });
}

const rows: Record<string, Record<string, number>> = {};
if (values.nest === undefined) for (const how of WAYS) rows[how] = measure(how, values.project);
for (const nest of values.nest?.split(',') ?? []) {
  const project = mkdtempSync(join(tmpdir(), 'redis-lock-load-'));
  try {
    await install(nest, project);
    for (const how of WAYS) rows[`Nest ${nest}, ${how}`] = measure(how, project);
  } finally {
    rmSync(project, { recursive: true });
  }
}
console.table(rows);
if (values.json) console.log(JSON.stringify(rows));
