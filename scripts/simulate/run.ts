import { zero } from '../../testkit/campaign/figures.ts';
import { usualPlanOf } from '../../testkit/simulation/aimed/plan.ts';
import { loadLibrary } from '../../testkit/simulation/library.ts';
import { mixedPlanOf } from '../../testkit/simulation/mixed/plan.ts';
import { play } from '../../testkit/simulation/play.ts';
import { shrink } from '../../testkit/simulation/shrink.ts';
import { redlockTaskPlanOf, taskPlanOf } from '../../testkit/simulation/tasks/plan.ts';

/**
 * @typedef {import('../../testkit/simulation/library.ts').Library} Library
 * @typedef {import('../../testkit/simulation/plan.ts').Plan} Plan
 */

/** The interval between progress reports, in ms. */
const SAYS_MS = 10_000;

/** How many lines to print from the end of the trace, where the violation is. */
const LINES = 150;

/**
 * @typedef {object} Search
 * @property {Library} library
 * @property {number} seed the first seed
 * @property {number} ms
 * @property {number} [seeds] the maximum number of seeds
 * @property {number} [ticks] how many ticks of a scheduled task to play; replaces the callers and the time limit
 * @property {'usual' | 'mixed'} [calls]
 * @property {import('../../testkit/simulation/plan.ts').Topology} [topology]
 * @property {Plan} [plan] played with each seed, instead of that seed's own plan
 * @property {string} [rule] a regular expression; violations that don't match it are passed over
 * @property {(line: string) => void} said
 *
 * @typedef {object} Found
 * @property {number} seeds
 * @property {number} acquired
 * @property {string[]} ticks the result of each tick
 * @property {number} cpuMs
 * @property {number} history a digest of all runs' histories
 * @property {{ plan: Plan, kind: string, what: string }} [broken]
 */

/**
 * Plays one seed after another until the time is over or a rule is broken.
 *
 * @param {Search} options
 * @returns {Promise<Found>}
 */
async function search({ library, seed, ms, seeds = Infinity, ticks, calls, topology, plan: given, rule = '', said }) {
  const began = performance.now();
  const cpu = process.cpuUsage();
  /** @type {Found} */
  const found = { seeds: 0, acquired: 0, ticks: [], cpuMs: 0, history: 0 };
  const tickPlanOf = topology === 'redlock' ? redlockTaskPlanOf : taskPlanOf;
  const ownPlanOf = ticks ? tickPlanOf : calls === 'mixed' ? mixedPlanOf : usualPlanOf;
  const wanted = new RegExp(rule);
  const goesOn = (/** @type {number} */ elapsed) => (ticks ? found.ticks.length < ticks : elapsed < ms);
  for (let elapsed = 0, saysAt = SAYS_MS; goesOn(elapsed) && found.seeds < seeds && !found.broken;) {
    const next = (seed + found.seeds++) % 2 ** 32;
    const plan = given ? { ...given, seed: next } : ownPlanOf(next, topology);
    const { acquired, digest, violations, ticks: results } = await play(library, plan);
    found.ticks.push(...results);
    found.acquired += acquired;
    found.history = Math.imul(found.history ^ digest, 0x01000193) >>> 0;
    const violation = violations.find(({ message }) => wanted.test(message));
    if (violation) found.broken = { plan, kind: violation.kind, what: violation.message };
    elapsed = performance.now() - began;
    if (elapsed < saysAt) continue;
    saysAt = elapsed + SAYS_MS;
    const done = ticks ? `${found.ticks.length} ticks` : `${found.acquired} acquisitions`;
    said(`${(elapsed / 1_000).toFixed(0).padStart(6)} s  ${found.seeds} seeds, ${done}`);
  }
  const { user, system } = process.cpuUsage(cpu);
  return { ...found, cpuMs: (user + system) / 1_000 };
}

/**
 * Runs the simulation, and explains any violation that it finds.
 *
 * @param {ReturnType<typeof import('./options.ts').readOptions>} options
 * @param {(line: string) => void} said
 * @returns {Promise<import('../../testkit/campaign/figures.ts').Figure[]>}
 */
export async function run({ plan, library: folder, json, ...options }, said) {
  const library = await loadLibrary(folder);
  /** @type {Plan | undefined} */
  const given = plan && JSON.parse(plan);
  if (given && options.seeds === undefined) {
    const violations = await replay(library, given, said);
    return [
      zero(
        'broken rules',
        violations.map(({ message }) => message),
      ),
    ];
  }
  const seed = given?.seed ?? options.seed;
  const { seeds, acquired, ticks, cpuMs, history, broken } = await search({
    ...options,
    seed,
    plan: given,
    library,
    said,
  });
  if (broken && !json) {
    await explain(library, broken, said);
    said(
      `The whole of it: npm run simulate -- ${given ? `--plan '${JSON.stringify(broken.plan)}'` : flagsOf(broken.plan)}`,
    );
  }
  return [
    { name: 'seeds', value: seeds, good: true, details: [] },
    { name: 'acquisitions', value: acquired, good: acquired > 0, details: [] },
    { name: 'a minute, on one core', value: Math.round((acquired / cpuMs) * 60_000), good: true, details: [] },
    ...(options.ticks ? tickFigures(ticks) : []),
    { name: 'history', value: history.toString(36), good: true, details: [] },
    zero('broken rules', broken ? [`seed ${broken.plan.seed}: ${broken.what}`] : []),
  ];
}

/** How many ticks there were, and how many had each result. @param {string[]} ticks */
function tickFigures(ticks) {
  const counts = new Map([['ticks', ticks.length]]);
  for (const result of ticks.toSorted()) counts.set(result, (counts.get(result) ?? 0) + 1);
  return [...counts].map(([name, value]) => ({ name, value, good: true, details: [] }));
}

/** @param {Library} library @param {{ plan: Plan, kind: string }} broken @param {(line: string) => void} said */
async function explain(library, { plan, kind }, said) {
  said(`Seed ${plan.seed} breaks a rule. Looking for a shorter trace…`);
  const smallest = await shrink(library, plan, kind);
  await replay(library, smallest, said);
  said(`This trace again: npm run simulate -- --plan '${JSON.stringify(smallest)}'`);
}

/** The flags that play a seed's own plan. @param {Plan} plan */
function flagsOf({ seed, topology, task, deployments, redlockTask, mixed }) {
  const mode = (task ?? deployments ?? redlockTask) ? ' --ticks 1' : mixed ? ' --calls mixed' : '';
  return `--seed ${seed} --seeds 1 --topology ${topology}${mode}`;
}

/**
 * Plays a plan, and prints the end of its trace.
 *
 * @param {Library} library
 * @param {Plan} plan
 * @param {(line: string) => void} said
 */
async function replay(library, plan, said) {
  const { violations, trace } = await play(library, plan, true);
  for (const line of trace.slice(-LINES)) said(line);
  return violations;
}
