#!/usr/bin/env node
// This library, the floor and the peers on one private Redis, in one run. See README.md; `--json`: one object as the
// last line.
import { Cleanup, cleanUpOnSignals } from '../testkit/cleanup.ts';
import { startRedis } from '../testkit/servers/index.ts';
import { readOptions } from './lib/options.ts';
import { localBuild, setUp } from './lib/setup.ts';
import { stopChildren } from './lib/start-child.ts';

const cleanup = new Cleanup();
cleanUpOnSignals(cleanup);
try {
  const options = readOptions();
  await setUp(options);
  options.lib = localBuild(options.lib, cleanup);
  options.baseline &&= localBuild(options.baseline, cleanup);
  // Persistence is off: see startRedis.
  const redis = await startRedis();
  cleanup.add(() => redis.stop());
  cleanup.add(stopChildren); // before Redis: they would complain
  // What follows needs the packages.
  const { runBenchmark } = await import('./lib/benchmark.ts');
  const { jsonReport, textReport } = await import('./lib/report.ts');
  const { writePages } = await import('./lib/pages.ts');
  const run = await runBenchmark(options, redis.url);
  await cleanup.run();
  process.stdout.write(`\n${textReport(run)}`);
  if (options.json) process.stdout.write(`${jsonReport(run)}\n`);
  if ([...run.results.values()].flat().some(({ error }) => error !== undefined)) process.exitCode = 1;
  else if (options.writes) await writePages(run);
} catch (error) {
  // What fails after a signal fails because everything is being stopped.
  if (!cleanup.started) {
    process.stderr.write(`${error instanceof Error ? error.stack : String(error)}\n`);
    process.exitCode = 1;
  }
  await cleanup.run();
  process.exit(); // the bar would go on
}
