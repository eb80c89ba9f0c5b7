import { Progress } from '../../testkit/progress.ts';
import { competitors as all, type Competitor } from '../competitors/index.ts';
import { currentOf } from '../competitors/own.ts';
import { calibration } from '../workloads/calibration.ts';
import { defaultRetryMs, workloads } from '../workloads/index.ts';
import { figuresOf, type Results } from './figures.ts';
import { machineOf } from './machine.ts';
import type { Options } from './options.ts';
import type { Run } from './report.ts';
import { runRound, runWorkload } from './rounds.ts';
import { SHORT_RUN } from './short-run.ts';

export async function runBenchmark(
  { lib, baseline, isShort, retryMs, maxRounds, quick, only, among }: Options,
  url: string,
): Promise<Run> {
  const unknown = only?.filter((name) => !workloads.some((work) => work.name === name)) ?? [];
  if (unknown.length > 0) {
    throw new Error(`There is no ${unknown.join(', ')}; known are ${workloads.map(({ name }) => name).join(', ')}`);
  }
  const wanted = all.filter(({ name }) =>
    name.startsWith('baseline') ? baseline !== undefined : (among?.some((part) => name.includes(part)) ?? true),
  );
  const started = performance.now();
  const chosen = workloads
    .filter(({ name }) => (isShort ? name in SHORT_RUN : (only?.includes(name) ?? true)))
    .map((work) => {
      const rounds = work.staysWarm ? 21 : isShort ? 3 : (work.rounds ?? 7);
      const takers = wanted.filter(
        (one) => work.takes(one) && (!isShort || SHORT_RUN[work.name]?.includes(currentOf(one.name))),
      );
      return { work, takers, rounds: Math.min(maxRounds, rounds) };
    });
  const competitors = [...new Set(chosen.flatMap(({ takers }) => takers))];
  const steps = chosen.reduce((sum, { takers, rounds }) => sum + rounds * takers.length, competitors.length);
  const progress = new Progress(steps);
  const base = { url, lib, baseline, isShort, retryMs: retryMs ?? defaultRetryMs, quick };

  const nested = new Map<string, string[]>();
  const doubts = [];
  // Who takes no lock has no scripts, and of who has servers of its own no requests are counted.
  const isCounted = ({ group }: Competitor) => !['nodes', 'replicated', 'idempotency'].includes(group);
  const [others, lockers] = [competitors.filter((one) => !isCounted(one)), competitors.filter(isCounted)];
  others.forEach(() => progress.step());
  for (const { name } of lockers) {
    progress.begin('Which commands are requests');
    const found = (await runRound({ ...base, nested: [], work: calibration.name, competitor: name })) as {
      nested?: string;
      both?: string;
      error?: Error;
    };
    if (found.error) throw found.error;
    nested.set(name, found.nested?.split(' ') ?? []);
    if (found.both) doubts.push(`${name} sends ${found.both} both by itself and in scripts: "requests" counts both.`);
    progress.step();
  }

  const results: Results = new Map();
  for (const { work, takers, rounds } of chosen) {
    const patience = { retryMs: retryMs ?? work.retryMs ?? defaultRetryMs };
    const jobFor = (name: string) => ({ ...base, ...patience, nested: nested.get(name) ?? [] });
    const rows = await runWorkload(work, takers, rounds, jobFor, (round) => {
      progress.begin(`${work.title}: round ${round + 1} of ${rounds}`);
      progress.step();
    });
    results.set(work.name, rows);
  }
  progress.end();
  const minutes = Math.round((performance.now() - started) / 6_000) / 10;
  return { machine: await machineOf(url, lib), minutes, quick, results, figures: figuresOf(results), doubts };
}
