import { randomOf } from '../../campaign/plan.ts';
import { WAITS } from '../callers.ts';
import { READERS } from '../operations.ts';
import { planOf, type Plan, type Topology } from '../plan.ts';
import { TIMEOUT_MS } from '../recovery-rules.ts';

/** A fault that a command or its reply sets off. */
export interface Aim {
  kind: (typeof KINDS)[number] | (typeof LONG_KINDS)[number] | 'abort';
  /** The end of the script's name, `eval` for a resend, or empty for any. */
  script: string;
  on: 'command' | 'reply';
  /** Which such message after the previous fault of the volley; 0 for the same one. The first fault ignores it. */
  nth: number;
  /** The fraction of the servers that it affects. */
  reach: number;
  ms: number;
}

/** Up to three faults that hit one call. */
export interface Volley {
  /** From when it waits for its first message, in ms. */
  at: number;
  aims: Aim[];
}

export interface AimedPlan {
  /** The longest pause and the longest work of a caller. */
  paceMs: number;
  /** In ms. */
  nodeTimeout?: number;
  /** Of the lock that batches take: 1 for a plain lock, `READERS` for a read/write lock. */
  permits?: number;
  volleys: Volley[];
}

/** Tests rely on the plans of the seeds below this. */
const FIRST_SEED = 1_000;

/** Likewise for the plans with batches. */
const FIRST_BATCH_SEED = 2_000;

/** Delays count three times, since they alone let the steps of a call overtake each other. */
const KINDS = [
  'stall',
  'stall',
  'stall',
  'late replies',
  'late replies',
  'late replies',
  'cut',
  'stop',
  'server stops',
  'server restarts',
  'server forgets scripts',
  'replace',
  'force',
] as const;

/** The faults of the plans with batches. */
const LONG_KINDS = ['stall', 'lost messages', 'stop', 'replace', 'server stops', 'server restarts'] as const;

/** In ms. */
const NODE_TIMEOUTS = [50, 200, 500, 1_000, 2_000];

/** The fractions of the servers that a fault affects. */
const REACHES = [1, 1, 0.6, 0.2];

/** The scripts that a fault can wait for. */
const SCRIPTS = {
  single: ['', 'acquire', 'renew', 'release', 'join', 'reduce', 'eval'],
  redlock: ['', 'acquire', 'renew', 'release', 'token', 'undo', 'eval'],
};

/**
 * Builds the default plan for a seed. Three in four have aimed faults, and a few slow callers, so that a lock is still
 * held when a delayed command arrives.
 */
export function usualPlanOf(seed: number, topology?: Topology): Plan {
  const plan = planOf(seed, topology);
  const random = randomOf(seed ^ 0xa13ed);
  if (seed < FIRST_SEED || random() < 0.25) return plan;
  const oneOf = <T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T;
  const isRedlock = plan.topology === 'redlock';
  // A draw would change the other Redlock plans, on which tests rely.
  if (seed >= FIRST_BATCH_SEED && (isRedlock ? seed % 3 === 0 : plan.topology === 'single' && random() < 0.33))
    return batchPlanOf(plan, random, oneOf);
  const someOf = <T>(values: readonly T[]) => [oneOf(values), ...values.filter(() => random() < 0.25)];
  const nodeTimeout = isRedlock ? oneOf(NODE_TIMEOUTS) : undefined;
  const limits = [[TIMEOUT_MS], [nodeTimeout ?? TIMEOUT_MS], WAITS.filter((ms) => ms < 10_000), plan.ttls];
  const [kinds, scripts] = [someOf(KINDS), someOf(SCRIPTS[isRedlock ? 'redlock' : 'single'])];
  /** @param index in its volley */
  const aim = (index: number): Aim => ({
    kind: oneOf(kinds),
    script: index > 0 && random() < 0.6 ? '' : oneOf(scripts),
    on: oneOf(['command', 'command', 'reply'] as const),
    nth: oneOf([0, 1, 1, 2]),
    reach: oneOf(REACHES),
    ms: Math.round(oneOf(oneOf(limits)) * oneOf([1.1, 1.5, 3]) ** (2 * random() - 0.75)),
  });
  const ms = 10 * plan.ms;
  const volleys = Array.from({ length: plan.topology === 'memory' ? 0 : Math.ceil(ms / 1_500) }, () => ({
    at: Math.floor(random() * ms),
    aims: Array.from({ length: oneOf([1, 2, 3]) }, (_, index) => aim(index)),
  }));
  const added: Plan['operations'] = isRedlock
    ? ['listen', 'fixed list']
    : ['listen', 'fixed list', 'downgrade', 'join'];
  // Random faults and delays would often spoil the aim.
  const isQuiet = random() < 0.7;
  return {
    ...plan,
    ...(isQuiet ? { slow: 0, faults: [] } : { faults: plan.faults.map((fault) => ({ ...fault, at: 10 * fault.at })) }),
    ...(isRedlock && { servers: oneOf([3, 5]), aheadMs: oneOf([0, ms, ms]) }),
    ms,
    callers: oneOf([1, 1, 2]),
    operations: [...plan.operations.filter((name) => name !== 'interruption'), ...someOf(added)],
    aimed: { paceMs: oneOf([300, 1_000, 3_000]), nodeTimeout, volleys: volleys.sort((a, b) => a.at - b.at) },
  };
}

/** A slow recovery shows only if faults are rare and long, and if work and leases outlast it. */
function batchPlanOf(plan: Plan, random: () => number, oneOf: <T>(values: readonly T[]) => T): Plan {
  const [count, everyMs] = [25, 12_000];
  const isRedlock = plan.topology === 'redlock';
  const volleys = Array.from({ length: count }, (_, index) => {
    const [script, on] = [oneOf(['acquire', 'renew', 'release']), oneOf(['command', 'reply'] as const)];
    const reach = isRedlock ? oneOf([...REACHES, 0.2, 0.2]) : 1;
    const aim: Aim = { kind: oneOf(LONG_KINDS), script, on, nth: 1, reach, ms: Math.round(everyMs * random()) };
    /** The callers give up, and the fault hits what follows. */
    const afterAbort: Aim[] = [
      { ...aim, kind: 'abort', ms: 0 },
      { ...aim, script: '', on: 'command' },
    ];
    return { at: everyMs * index, aims: random() < 0.4 ? afterAbort : [aim] };
  });
  const ms = count * everyMs;
  const faults = plan.faults.map((fault) => ({ ...fault, at: Math.floor((ms * fault.at) / plan.ms) }));
  const aimed = { paceMs: oneOf([3_000, 10_000]), permits: oneOf([1, 2, 10, 10, READERS]), volleys };
  const calm = { slow: 0, lateGrants: 0, aheadMs: 0, callers: oneOf([1, 1, 2]) };
  return {
    ...plan,
    ...calm,
    ms,
    faults,
    operations: ['batch'],
    ttls: [oneOf([oneOf(plan.ttls), 30_000, 30_000])],
    aimed,
    ...(isRedlock && {
      servers: oneOf([3, 5]),
      aimed: { ...aimed, permits: 1, nodeTimeout: oneOf(NODE_TIMEOUTS) },
    }),
  };
}
