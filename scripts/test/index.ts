#!/usr/bin/env node
// Runs the quick suite, or the long suite with `--long`. If you name specs or tests, both suites are searched.
// `--phase=parallel|serial` runs one project of jest.config.mjs, `--counts=<file>` writes how many tests passed, failed
// and were skipped, `--slowest=<n>` lists the slowest specs, and `--no-skips` fails each test that did not run.
// A run in which every test was skipped fails, unless you pass `--may-skip-all`. All other arguments go to Jest.
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { buildArgv, runCLI } from 'jest';
import { root } from '../../testkit/run.mjs';
import { switchIoredis } from '../../testkit/switch-ioredis.ts';
import { IRRELEVANT_SPECS, LONG_SPECS, OMITTED_SPECS } from './long-specs.ts';
import { slowestOf, summaryOf } from './summary.ts';

await switchIoredis();

const OWN = /^--(phase|counts|slowest)=(.+)$/;
const FLAGS = ['--long', '--no-skips', '--may-skip-all'];
const given = process.argv.slice(2);
const own = Object.fromEntries(given.flatMap((arg) => [OWN.exec(arg)?.slice(1) ?? []]).filter(([name]) => name));
const args = given.filter((arg) => !OWN.test(arg) && !FLAGS.includes(arg));

process.env.NODE_ENV ??= 'test';
// A full run shows a progress bar. With arguments, Jest's default reporter lists each spec.
if (args.length === 0) args.push(`--reporters=${fileURLToPath(new URL('progress-reporter.ts', import.meta.url))}`);
if (own.phase) args.push(`--selectProjects=${own.phase}`);
const argv = await buildArgv(args);
if (argv._.length === 0 && !argv.testPathPatterns && !argv.testNamePattern) {
  const isLong = given.includes('--long');
  if (isLong) argv.testPathPatterns = LONG_SPECS;
  argv.testPathIgnorePatterns = [...(argv.testPathIgnorePatterns ?? []), ...(isLong ? OMITTED_SPECS : LONG_SPECS)];
}
if (IRRELEVANT_SPECS.length > 0) {
  argv.testPathIgnorePatterns = [...(argv.testPathIgnorePatterns ?? []), ...IRRELEVANT_SPECS];
}
const { results } = await runCLI(argv, [root]);
const { counts, text } = summaryOf(results, {
  noSkips: given.includes('--no-skips'),
  maySkipAll: given.includes('--may-skip-all'),
});
if (own.counts) await writeFile(own.counts, JSON.stringify(counts));
if (own.slowest) console.log(`\n${slowestOf(results.testResults, Number(own.slowest))}`);
console.log(`\n${text}`);
if (counts.failed > 0) process.exitCode = 1;
