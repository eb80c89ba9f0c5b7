#!/usr/bin/env node
// Installs the package into fresh projects and tests it there. `--only <row,…>` runs the named rows. `--reduced` runs a
// representative subset, built without the Nest CLI. `--counts <file>` or `--json <file>` writes how many rows passed
// and failed. `--latest` installs the newest version compatible with each pinned one, except in the row `oldest`.
import { writeFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { Cleanup, cleanUpOnSignals } from '../../testkit/cleanup.ts';
import { lineOf } from '../../testkit/counts.ts';
import { tryApp } from './app-row.ts';
import { tryBun } from './bun-row.ts';
import { tryChecks } from './checks-row.ts';
import { tryDrizzle } from './drizzle-row.ts';
import { tryHookOrder } from './hook-order-row.ts';
import { tryInstrumented } from './instrumented-row.ts';
import { tryAsNewcomer } from './newcomer-row.ts';
import { Project } from './project.ts';
import {
  appRows,
  bunRow,
  checksRow,
  drizzleRow,
  hookOrderRow,
  instrumentedRow,
  newcomerRows,
  scriptRows,
  tracingRow,
  transportsRow,
  tsRestRow,
  typesRows,
  type Row,
} from './rows.ts';
import { tryScript } from './script-row.ts';
import { Sources } from './sources.ts';
import { tryTracing } from './tracing-row.ts';
import { tryTransports } from './transports-row.ts';
import { tryTsRest } from './ts-rest-row.ts';
import { tryTypes } from './types-row.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    reduced: { type: 'boolean', default: false },
    latest: { type: 'boolean', default: false },
    counts: { type: 'string' },
    json: { type: 'string' },
  },
});

type Attempt = (project: Project, sources: Sources) => Promise<void>;

const all: (Row & { attempt: Attempt })[] = [
  ...scriptRows.map((row) => ({ ...row, attempt: (...on: Parameters<Attempt>) => tryScript(row, ...on) })),
  ...appRows.map((row) => ({ ...row, attempt: (...on: Parameters<Attempt>) => tryApp(row, ...on, !values.reduced) })),
  ...newcomerRows.map((row) => ({ ...row, attempt: (...on: Parameters<Attempt>) => tryAsNewcomer(row, ...on) })),
  ...typesRows.map((row) => ({ ...row, attempt: (...on: Parameters<Attempt>) => tryTypes(row, ...on) })),
  { ...checksRow, attempt: (...on) => tryChecks(checksRow, ...on) },
  { ...transportsRow, attempt: (...on) => tryTransports(transportsRow, ...on) },
  { ...hookOrderRow, attempt: (project) => tryHookOrder(hookOrderRow, project) },
  { ...tracingRow, attempt: (...on) => tryTracing(tracingRow, ...on) },
  { ...tsRestRow, attempt: (...on) => tryTsRest(tsRestRow, ...on) },
  { ...drizzleRow, attempt: (...on) => tryDrizzle(drizzleRow, ...on) },
  { ...instrumentedRow, attempt: tryInstrumented },
  { ...bunRow, attempt: (...on) => tryBun(bunRow, ...on) },
];

const rows = choose();
const cleanup = new Cleanup();
cleanUpOnSignals(cleanup);
try {
  const sources = await Sources.make(makeProject('sources').folder);
  const results: Awaited<ReturnType<typeof tryRow>>[] = [];
  const tryRows = async (left: Iterable<(typeof all)[number]>) => {
    for (const row of left) results[rows.indexOf(row)] = await tryRow(row, sources);
  };
  const suites = rows.filter(({ name }) => name === instrumentedRow.name);
  const installs = rows.filter((row) => !suites.includes(row)).values();
  // Run two rows at a time, so that one can install while the other tests. A suite needs every core for itself.
  await Promise.all([tryRows(installs), tryRows(installs)]);
  await tryRows(suites);
  await report(results);
} finally {
  await cleanup.run();
}

function choose() {
  if (values.only === undefined) return all.filter(({ reduced }) => reduced || !values.reduced);
  return values.only.split(',').map((name) => {
    const row = all.find((row) => row.name === name);
    if (!row) throw new Error(`There is no row "${name}"; there are ${all.map((row) => row.name).join(', ')}`);
    return row;
  });
}

function makeProject(name: string) {
  const project = new Project(name, values.latest && name !== 'oldest');
  cleanup.add(() => project.remove());
  return project;
}

async function tryRow({ name, what, attempt }: (typeof all)[number], sources: Sources) {
  const project = makeProject(name);
  const from = Date.now();
  const passed = await attempt(project, sources).then(
    () => true,
    (reason) => {
      console.error(`\n${name}: ${reason instanceof Error ? reason.message : String(reason)}`);
      return false;
    },
  );
  await project.remove();
  const seconds = Math.round((Date.now() - from) / 1_000);
  console.log(`${passed ? 'passed' : 'failed'}  ${name}  ${seconds} s`);
  return { name, what, passed, seconds };
}

async function report(results: Awaited<ReturnType<typeof tryRow>>[]) {
  console.log('\n| row | what | result | seconds |\n| --- | --- | --- | ---: |');
  for (const { name, what, passed, seconds } of results) {
    console.log(`| ${name} | ${what} | ${passed ? 'passed' : 'FAILED'} | ${seconds} |`);
  }
  const failed = results.filter(({ passed }) => !passed).length;
  const counts = { passed: results.length - failed, failed };
  const file = values.counts ?? values.json;
  if (file) await writeFile(file, JSON.stringify(counts));
  console.log(`\n${lineOf(counts)}`);
  if (failed > 0) process.exitCode = 1;
}
