#!/usr/bin/env node
// This library, the floor and the peers on one private Redis, in one run. See README.md; `--json`: one object as the
// last line.
import { Cleanup, cleanUpOnSignals } from '../testkit/cleanup.mjs';
import { startRedis } from '../testkit/servers/index.mjs';
import { readOptions } from './lib/options.mjs';
import { localBuild, setUp } from './lib/setup.mjs';
import { stopChildren } from './lib/start-child.mjs';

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
  const { runBenchmark } = await import('./lib/benchmark.mjs');
  const { jsonReport, textReport } = await import('./lib/report.mjs');
  const { writePages } = await import('./lib/pages.mjs');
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
