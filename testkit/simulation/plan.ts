import { randomOf } from '../campaign/plan.ts';
import { REFUSALS, type Refusal } from '../campaign/refusals.ts';
import type { AimedPlan } from './aimed/plan.ts';
import type { MixedPlan } from './mixed/plan.ts';
import type { Tampering } from './tampering.ts';
import type { DeploymentPlan } from './tasks/deployment-plan.ts';
import type { RedlockTaskPlan, TaskPlan } from './tasks/plan.ts';

export const TOPOLOGIES = ['single', 'redlock', 'memory'] as const;

/** The operations that a plan can include. Some have their own key, which exists only in plans that include them. */
export const OPERATIONS = [
  'plain',
  'fair',
  'nested',
  'join',
  'several',
  'abort',
  'once',
  'long',
  'fixed',
  'minHold',
  'semaphore',
  'read/write',
  'elect',
  'idempotent',
] as const;

const FAULTS = [
  'stop',
  'suspend',
  'crash',
  'replace',
  'cut',
  'stall',
  'stall one',
  'set clock',
  'server stops',
  'server restarts',
  'server forgets scripts',
  'server clock is set',
  'failover',
] as const;

/**
 * Pairs of faults that the guarantees don't cover together. Tokens might not increase after a failover to a server
 * whose clock is behind, and a client can't measure a suspension if its wall clock is also set back.
 */
const EXCLUDED: readonly (readonly [Fault['kind'], Fault['kind']])[] = [
  ['server clock is set', 'failover'],
  ['set clock', 'suspend'],
];

/** The operations and faults that don't apply to Redlock. */
const ONLY_SINGLE = ['fair', 'join', 'semaphore', 'read/write', 'idempotent', 'failover', 'server clock is set'];

/** The faults that apply to a single process whose clients share a memory store. */
const IN_MEMORY = ['stop', 'suspend', 'replace', 'set clock'];

/** The leases that callers may request, in ms. Callers with the same lease hand the lock over to each other. */
const TTLS = [400, 900, 2_500, 10_000];

/** In each cycle of this many seeds, one uses Redlock, one the memory store, and the rest a single server. */
const CYCLE = 8;

export type Topology = (typeof TOPOLOGIES)[number];
export type Operation =
  | (typeof OPERATIONS)[number]
  | 'coalesce'
  | 'interruption'
  | 'slow payment'
  | 'listen'
  | 'fixed list'
  | 'downgrade'
  | 'batch';

export interface Fault {
  /** In ms. */
  at: number;
  kind: (typeof FAULTS)[number] | 'deployment' | 'outage' | 'server dies' | 'server refuses' | Tampering;
  /** The error that a refusing server replies with. */
  refusal?: Refusal;
  /** Selects the target, from 0 to 1. */
  pick: number;
  /** The fraction of the fault's maximum duration, from 0 to 1. */
  share: number;
}

/** Everything that is decided before a run; the rest is drawn while it runs. */
export interface Plan {
  seed: number;
  topology: Topology;
  /** How long callers keep starting new operations, in ms. */
  ms: number;
  /** Replaces the topology's usual number. */
  servers?: number;
  clients: number;
  /** Per client. */
  callers: number;
  keys: number;
  operations: Operation[];
  /** The leases that callers ask for, in ms. */
  ttls: number[];
  /** The fraction of messages that are delayed. */
  slow: number;
  slowMs: number;
  /** The fraction of grants that arrive seconds late, when another caller may hold the lock. */
  lateGrants: number;
  /** How wrong the clocks are, from 0 to 1. */
  clockError: number;
  /** How far the fencing counter is ahead of the servers' clocks, as after a failover. */
  aheadMs: number;
  faults: Fault[];
  task?: TaskPlan;
  redlockTask?: RedlockTaskPlan;
  deployments?: DeploymentPlan;
  mixed?: MixedPlan;
  aimed?: AimedPlan;
}

/**
 * Builds the plan for a seed. A plan includes only some of the operations and faults, so that each of them gets runs in
 * which the others don't interfere.
 *
 * @see https://agroce.github.io/issta12.pdf on swarm testing
 */
export function planOf(seed: number, topology: Topology = topologyOf(seed)): Plan {
  const random = randomOf(seed);
  const from = (min: number, max: number) => min + Math.floor(random() * (max - min + 1));
  const isPossible = (name: string) => topology !== 'redlock' || !ONLY_SINGLE.includes(name);
  const operations = OPERATIONS.filter((operation) => isPossible(operation) && random() < 0.25);
  const ms = from(1_000, 8_000);
  const known = FAULTS.filter((kind) => (topology === 'memory' ? IN_MEMORY.includes(kind) : isPossible(kind)));
  const drawn: Fault['kind'][] = known.filter(() => random() < 0.3);
  const kinds = drawn.filter((kind) => !EXCLUDED.some(([one, other]) => kind === one && drawn.includes(other)));
  const count = kinds.length > 0 && random() < 0.8 ? from(1, 8) : 0;
  const faults = Array.from({ length: count }, () => ({
    at: from(0, ms),
    kind: kinds[from(0, kinds.length - 1)] as Fault['kind'],
    pick: random(),
    share: random(),
  }));
  const plan: Plan = {
    seed,
    topology,
    ms,
    clients: from(2, 4),
    callers: from(1, 5),
    keys: from(1, 2),
    operations: operations.length > 0 ? operations : ['plain'],
    ttls: TTLS.slice(from(0, 3)).slice(0, from(1, 3)),
    slow: random() < 0.5 ? 0 : random() * 0.1,
    slowMs: [20, 300, 1_500][from(0, 2)] ?? 0,
    lateGrants: random() < 0.6 ? 0 : random() * 0.3,
    clockError: random() < 0.5 ? 0 : 1,
    // Never with a failover: the promoted replica would lack the newest tokens, and its clock would be behind them.
    aheadMs: random() < 0.8 || kinds.includes('failover') ? 0 : 10_000,
    faults: faults.sort((one, other) => one.at - other.at),
  };
  // Draw these last, so that the rest of the plan stays the same for the seeds that tests use.
  if (random() < 0.25) plan.operations.push('coalesce');
  if (faults.length === 0 && plan.slow === 0 && random() < 0.5) plan.operations.push('interruption');
  else if (topology !== 'memory' && random() < 0.25) {
    addRefusals(plan.faults, [from(0, ms), from(0, ms)], random);
    if (isPossible('idempotent')) plan.operations.push('slow payment');
  }
  return plan;
}

/**
 * Adds faults in which one server refuses writes. All have the same cause, because a client logs only the first cause
 * when refusals follow each other closely.
 *
 * @param times in ms
 */
export function addRefusals(faults: Fault[], times: number[], random: () => number) {
  const [pick, refusal] = [random(), REFUSALS[Math.floor(random() * REFUSALS.length)]];
  for (const at of times) faults.push({ at, kind: 'server refuses', refusal, pick, share: random() });
  faults.sort((one, other) => one.at - other.at);
}

function topologyOf(seed: number): Topology {
  if (seed % CYCLE === 0) return 'redlock';
  return seed % CYCLE === 1 ? 'memory' : 'single';
}
