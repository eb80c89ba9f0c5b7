import { zero, type Figure } from '../../testkit/campaign/figures.ts';
import { usualPlanOf } from '../../testkit/simulation/aimed/plan.ts';
import { loadLibrary, type Library } from '../../testkit/simulation/library.ts';
import { mixedPlanOf } from '../../testkit/simulation/mixed/plan.ts';
import type { Plan, Topology } from '../../testkit/simulation/plan.ts';
import { play } from '../../testkit/simulation/play.ts';
import { shrink } from '../../testkit/simulation/shrink.ts';
import { redlockTaskPlanOf, taskPlanOf } from '../../testkit/simulation/tasks/plan.ts';
import type { readOptions } from './options.ts';

/** The interval between progress reports, in ms. */
const SAYS_MS = 10_000;

/** How many lines to print from the end of the trace, where the violation is. */
const LINES = 150;

interface Search {
  library: Library;
  /** The first seed. */
  seed: number;
  ms: number;
  /** The maximum number of seeds. */
  seeds?: number;
  /** How many ticks of a scheduled task to play; replaces the callers and the time limit. */
  ticks?: number;
  calls?: 'usual' | 'mixed';
  topology?: Topology;
  /** Played with each seed, instead of that seed's own plan. */
  plan?: Plan;
  /** A regular expression; violations that don't match it are passed over. */
  rule?: string;
  said: (line: string) => void;
}

interface Found {
  seeds: number;
  acquired: number;
  /** The result of each tick. */
  ticks: string[];
  cpuMs: number;
  /** A digest of all runs' histories. */
  history: number;
  broken?: { plan: Plan; kind: string; what: string };
}

/** Plays one seed after another until the time is over or a rule is broken. */
async function search({
  library,
  seed,
  ms,
  seeds = Infinity,
  ticks,
  calls,
  topology,
  plan: given,
  rule = '',
  said,
}: Search): Promise<Found> {
  const began = performance.now();
  const cpu = process.cpuUsage();
  const found: Found = { seeds: 0, acquired: 0, ticks: [], cpuMs: 0, history: 0 };
  const tickPlanOf = topology === 'redlock' ? redlockTaskPlanOf : taskPlanOf;
  const ownPlanOf = ticks ? tickPlanOf : calls === 'mixed' ? mixedPlanOf : usualPlanOf;
  const wanted = new RegExp(rule);
  const goesOn = (elapsed: number) => (ticks ? found.ticks.length < ticks : elapsed < ms);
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

/** Runs the simulation, and explains any violation that it finds. */
export async function run(
  { plan, library: folder, json, ...options }: ReturnType<typeof readOptions>,
  said: (line: string) => void,
): Promise<Figure[]> {
  const library = await loadLibrary(folder);
  const given: Plan | undefined = plan && JSON.parse(plan);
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

/** How many ticks there were, and how many had each result. */
function tickFigures(ticks: string[]) {
  const counts = new Map([['ticks', ticks.length]]);
  for (const result of ticks.toSorted()) counts.set(result, (counts.get(result) ?? 0) + 1);
  return [...counts].map(([name, value]) => ({ name, value, good: true, details: [] }));
}

async function explain(library: Library, { plan, kind }: { plan: Plan; kind: string }, said: (line: string) => void) {
  said(`Seed ${plan.seed} breaks a rule. Looking for a shorter trace…`);
  const smallest = await shrink(library, plan, kind);
  await replay(library, smallest, said);
  said(`This trace again: npm run simulate -- --plan '${JSON.stringify(smallest)}'`);
}

/** The flags that play a seed's own plan. */
function flagsOf({ seed, topology, task, deployments, redlockTask, mixed }: Plan) {
  const mode = (task ?? deployments ?? redlockTask) ? ' --ticks 1' : mixed ? ' --calls mixed' : '';
  return `--seed ${seed} --seeds 1 --topology ${topology}${mode}`;
}

/** Plays a plan, and prints the end of its trace. */
async function replay(library: Library, plan: Plan, said: (line: string) => void) {
  const { violations, trace } = await play(library, plan, true);
  for (const line of trace.slice(-LINES)) said(line);
  return violations;
}
