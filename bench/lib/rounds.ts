import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Competitor } from '../competitors/index.ts';
import type { Workload } from '../workloads/index.ts';
import { median } from './numbers.ts';
import { startChild, type Job } from './start-child.ts';

/** What all rounds of a competitor say. */
export interface Row {
  competitor: string;
  group: Competitor['group'];
  rounds: number;
  /** Why it cannot do the work. */
  unavailable?: string;
  error?: string;
  /** Medians; sums of what must not happen. */
  figures: { [figure: string]: number };
}

const sums = new Set(['failures', 'cutOff', 'bursts', 'publishes']);
const highest = new Set(['max']);

/** One process can be 1.4 times as fast as another with the same code, so those that stay warm are replaced too. */
const ROUNDS_PER_PROCESS = 7;

/** A round takes a minute or two at most. */
const limitMs = 300_000;

export async function runRound(job: Job): Promise<Record<string, unknown>> {
  const child = startChild(job);
  return resultOf(child).finally(() => child.kill('SIGKILL'));
}

async function resultOf(child: ChildProcess): Promise<Record<string, unknown>> {
  const done = new AbortController();
  const { signal } = done;
  return Promise.race([
    once(child, 'message', { signal }).then(([message]) => message),
    once(child, 'exit', { signal }).then(() => ({ error: new Error('The process ended without a result') })),
    delay(limitMs, undefined, { signal, ref: false }).then(() => ({ error: new Error('The round did not end') })),
  ]).finally(() => done.abort());
}

/** Rounds of all competitors, alternating, so that a change of the machine meets all of them. */
export async function runWorkload(
  work: Workload,
  competitors: Competitor[],
  rounds: number,
  jobFor: (competitor: string) => Omit<Job, 'work' | 'competitor'>,
  tell: (round: number, competitor: string) => void,
): Promise<Row[]> {
  const results: Map<string, Record<string, unknown>[]> = new Map(competitors.map(({ name }) => [name, []]));
  const names = [...results.keys()];
  const warm = new Map<string, ChildProcess>();
  const runWarm = (job: Job) => {
    warm.get(job.competitor)?.send('again');
    return resultOf(warm.getOrInsertComputed(job.competitor, () => startChild(job)));
  };
  const run = work.staysWarm ? runWarm : runRound;
  const stopWarm = () => {
    for (const child of warm.values()) child.kill('SIGKILL');
    warm.clear();
  };
  for (let round = 0; round < rounds; round++) {
    if (round % ROUNDS_PER_PROCESS === 0) stopWarm();
    for (let turn = 0; turn < names.length; turn++) {
      // Each round begins with another one.
      const name = names[(turn + round) % names.length] ?? '';
      const done = results.get(name) ?? [];
      if (done.some((result) => 'unavailable' in result || 'error' in result)) continue;
      tell(round, name);
      done.push(await run({ ...jobFor(name), work: work.name, competitor: name }));
    }
  }
  stopWarm();
  return competitors.map(({ name, group }) => ({ competitor: name, group, ...summary(results.get(name) ?? []) }));
}

function summary(results: Record<string, unknown>[]): Pick<Row, 'rounds' | 'unavailable' | 'error' | 'figures'> {
  const failed = results.find((result) => 'unavailable' in result || 'error' in result);
  if (failed) {
    const { unavailable, error } = failed as { unavailable?: string; error?: Error };
    return { rounds: results.length, figures: {}, ...(error ? { error: error.message } : { unavailable }) };
  }
  const figures: Row['figures'] = {};
  for (const name of Object.keys(results[0] ?? {})) {
    const values = results.map((result) => Number(result[name]));
    if (sums.has(name)) figures[name] = values.reduce((sum, value) => sum + value, 0);
    else figures[name] = highest.has(name) ? Math.max(...values) : median(values);
  }
  return { rounds: results.length, figures };
}
