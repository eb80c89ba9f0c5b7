// One round of one competitor, in a process of its own: neither its heap nor what the compiler has learned of the
// others' code may make a difference. Started by start-child.ts.
import { once } from 'node:events';
import { flushCompileCache } from 'node:module';
import { competitors } from '../competitors/index.ts';
import { UnavailableError } from '../competitors/unavailable.ts';
import { workloads, type RoundContext } from '../workloads/index.ts';
import { calibration } from '../workloads/calibration.ts';
import type { RoundResult } from './measure.ts';
import { RedisCounters } from './redis-counters.ts';
import type { Job } from './start-child.ts';
import { Workers, workerSide } from './workers.ts';

// Node would write its cache at the exit, but this process is usually killed.
flushCompileCache();

// They end with the benchmark, however that ends.
process.on('disconnect', () => process.exit(1));

const job: Job = JSON.parse(process.argv[2] ?? '');
const { url, retryMs, quick, isShort } = job;
const lib = job.competitor.startsWith('baseline') ? (job.baseline as string) : job.lib;
const competitor = competitors.find(({ name }) => name === job.competitor);
const work = [...workloads, calibration].find(({ name }) => name === job.work);
if (!competitor || !work) throw new Error(`There is no ${job.work} with ${job.competitor}`);

function answer(message: RoundResult | { unavailable: string } | { error: Error }) {
  // Waiting callers, timers and connections end with the process.
  process.send?.(message, () => process.exit());
}

const context: RoundContext = {
  url,
  lib,
  quick,
  counters: new RedisCounters(url, job.nested),
  seconds: quick ? 0.5 : isShort ? 1 : 2,
  cutOffMs: quick ? 15_000 : 60_000,
  open: (options, through = url) => competitor.open(through, { lib, retryMs, ...options }),
  async repeat(warmUpMs, round) {
    await round(quick ? 200 : warmUpMs);
    for (;;) {
      process.send?.(await round(150 * context.seconds));
      await once(process, 'message');
    }
  },
  async withWorkers(count, body) {
    const workers = new Workers(count, job);
    try {
      return await body(workers);
    } finally {
      workers.stop();
    }
  },
};

try {
  if (job.role === 'worker') {
    await work.worker?.(context, workerSide());
  } else {
    await context.counters.flush();
    answer(await work.run(context, competitor));
  }
} catch (error) {
  answer(error instanceof UnavailableError ? { unavailable: error.message } : { error: error as Error });
}
