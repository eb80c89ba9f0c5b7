import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { median } from './numbers.ts';
import { startChild } from './start-child.ts';

/**
 * @typedef {object} Row what all rounds of a competitor say
 * @property {string} competitor
 * @property {import('../competitors/index.ts').Competitor['group']} group
 * @property {number} rounds
 * @property {string} [unavailable] why it cannot do the work
 * @property {string} [error]
 * @property {{ [figure: string]: number }} figures medians; sums of what must not happen
 */

const sums = new Set(['failures', 'cutOff', 'bursts', 'publishes']);
const highest = new Set(['max']);

/** One process can be 1.4 times as fast as another with the same code, so those that stay warm are replaced too. */
const ROUNDS_PER_PROCESS = 7;

/** A round takes a minute or two at most. */
const limitMs = 300_000;

/**
 * @param {import('./start-child.ts').Job} job
 * @returns {Promise<Record<string, unknown>>}
 */
export async function runRound(job) {
  const child = startChild(job);
  return resultOf(child).finally(() => child.kill('SIGKILL'));
}

/**
 * @param {import('node:child_process').ChildProcess} child
 * @returns {Promise<Record<string, unknown>>}
 */
async function resultOf(child) {
  const done = new AbortController();
  const { signal } = done;
  return Promise.race([
    once(child, 'message', { signal }).then(([message]) => message),
    once(child, 'exit', { signal }).then(() => ({ error: new Error('The process ended without a result') })),
    delay(limitMs, undefined, { signal, ref: false }).then(() => ({ error: new Error('The round did not end') })),
  ]).finally(() => done.abort());
}

/**
 * Rounds of all competitors, alternating, so that a change of the machine meets all of them.
 *
 * @param {import('../workloads/index.ts').Workload} work
 * @param {import('../competitors/index.ts').Competitor[]} competitors
 * @param {number} rounds
 * @param {(competitor: string) => Omit<import('./start-child.ts').Job, 'work' | 'competitor'>} jobFor
 * @param {(round: number, competitor: string) => void} tell
 * @returns {Promise<Row[]>}
 */
export async function runWorkload(work, competitors, rounds, jobFor, tell) {
  /** @type {Map<string, Record<string, unknown>[]>} */
  const results = new Map(competitors.map(({ name }) => [name, []]));
  const names = [...results.keys()];
  /** @type {Map<string, import('node:child_process').ChildProcess>} */
  const warm = new Map();
  const runWarm = (/** @type {import('./start-child.ts').Job} */ job) => {
    if (warm.has(job.competitor)) warm.get(job.competitor).send('again');
    else warm.set(job.competitor, startChild(job));
    return resultOf(warm.get(job.competitor));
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

/**
 * @param {Record<string, unknown>[]} results
 * @returns {Pick<Row, 'rounds' | 'unavailable' | 'error' | 'figures'>}
 */
function summary(results) {
  const failed = results.find((result) => 'unavailable' in result || 'error' in result);
  if (failed) {
    const { unavailable, error } = /** @type {{ unavailable?: string, error?: Error }} */ (failed);
    return { rounds: results.length, figures: {}, ...(error ? { error: error.message } : { unavailable }) };
  }
  /** @type {Row['figures']} */
  const figures = {};
  for (const name of Object.keys(results[0] ?? {})) {
    const values = results.map((result) => Number(result[name]));
    if (sums.has(name)) figures[name] = values.reduce((sum, value) => sum + value, 0);
    else figures[name] = highest.has(name) ? Math.max(...values) : median(values);
  }
  return { rounds: results.length, figures };
}
