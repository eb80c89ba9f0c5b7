import { randomOf } from '../../campaign/plan.ts';
import { addRefusals, planOf, type Plan } from '../plan.ts';
import { deploymentPlanOf } from './deployment-plan.ts';

/** The scheduled task that all nodes have; times are in ms. */
export interface TaskPlan {
  period: number;
  /** How long a run takes at most. */
  workMs: number;
  /** The fraction of runs that throw. */
  throws: number;
  /** The fraction of nodes whose `when` is false until the plan ends. */
  standby?: number;
  options: { ttl: number; catchUp?: number; attempts?: number };
  /** What the operator does. */
  actions: { at: number; kind: (typeof ACTIONS)[number]; pick: number; share: number }[];
}

/** The scheduled task that all nodes have, on Redlock. */
export interface RedlockTaskPlan {
  kind: 'cron' | 'interval';
  period: number;
  /** How long a run takes at most. */
  workMs: number;
  /** The longest fixed delay between a node and a server, each way. */
  delayMs: number;
}

/** The number of ticks per seed. */
const TICKS = 50;

/** Lower seeds have no standby nodes, because tests rely on their plans. */
const STANDBY_FROM_SEED = 100_000_000;

const NO_CALLERS = { callers: 0, keys: 0, operations: [], ttls: [] };

/** None of these faults loses data in Redis, because a task has no guarantees once its record is lost. */
const FAULTS = [
  'crash',
  'deployment',
  'outage',
  'replace',
  'stop',
  'cut',
  'stall',
  'set clock',
  'server stops',
  'server restarts',
] as const;

const ACTIONS = ['pause', 'pause until', 'resume', 'resume', 'run', 'run a tick', 'switch off'] as const;

/**
 * Builds a plan in which nodes run a scheduled task instead of callers. For every third seed, deployments change the
 * task and there are no faults, so that each skipped call and each alarm can be checked.
 */
export function taskPlanOf(seed: number): Plan {
  const random = randomOf(seed ^ 0x71c5);
  const base = { ...planOf(seed, 'single'), ...NO_CALLERS };
  if (seed % 3 === 0) {
    const clients = 1 + Math.floor(random() * 3);
    const deployments = deploymentPlanOf(random, clients);
    const ms = deployments.steps.reduce((sum, step) => sum + step.ms, 0);
    return { ...base, ms, clients, slowMs: 20, lateGrants: 0, clockError: 0, aheadMs: 0, faults: [], deployments };
  }
  const oneOf = <T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T;
  const period = oneOf([2_000, 10_000, 40_000, 120_000]);
  const workMs = oneOf([5, 1_000, 5_000, 20_000]);
  let options: TaskPlan['options'] = {
    ttl: oneOf([2_500, 10_000, 30_000]),
    catchUp: oneOf([undefined, 45_000, 3_600_000, 3_600_000]),
    attempts: oneOf([2, 3, 5]),
  };
  if (options.catchUp && random() < 0.25) options.attempts = 1;
  if (random() < 0.5) options = { ttl: options.ttl };
  // Some plans have only clean shutdowns, which must not drop a tick that a node has claimed.
  const kinds = random() < 0.15 ? ['replace' as const] : FAULTS.filter(() => random() < 0.5);
  const faults = Array.from({ length: Math.floor(random() * (kinds.length === 1 ? 40 : 8 * kinds.length)) }, () => ({
    // Most of a period is idle, so faults aim at the commands that begin a run, and at the run.
    at: Math.floor(random() * TICKS) * period + random() * oneOf([4, 40, workMs, period]),
    kind: oneOf(kinds),
    pick: random(),
    share: random(),
  }));
  const throws = oneOf([0, 0.1, 0.5]);
  const actions = Array.from({ length: oneOf([0, 6, 20]) }, () => ({
    at: Math.floor(random() * TICKS) * period + random() * oneOf([4, workMs, period]),
    kind: oneOf(ACTIONS),
    pick: random(),
    share: random(),
  }));
  const slowMs = oneOf([20, 300]);
  if (random() < 0.3) {
    const times = Array.from(
      { length: 8 },
      () => Math.floor(random() * TICKS) * period + random() * oneOf([4, workMs, period]),
    );
    addRefusals(faults, times, random);
  }
  const standby = seed < STANDBY_FROM_SEED ? 0 : oneOf([0, 0, 0.5, 0.8]);
  return {
    ...base,
    ms: TICKS * period,
    slowMs,
    faults: faults.sort((one, other) => one.at - other.at),
    task: { period, workMs, throws, standby, options, actions: actions.sort((one, other) => one.at - other.at) },
  };
}

/**
 * Builds a plan in which nodes fire a task simultaneously on Redlock, which causes split votes. At most a minority of
 * the servers dies, and a round trip takes at most about half of `nodeTimeout`, so no tick should be dropped.
 */
export function redlockTaskPlanOf(seed: number): Plan {
  const random = randomOf(seed ^ 0x71c5);
  const oneOf = <const T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T;
  const [servers, period] = [oneOf([3, 5]), oneOf([2_000, 10_000])];
  const faults = Array.from({ length: Math.floor((random() * (servers + 1)) / 2) }, () => ({
    at: oneOf([0, Math.floor(random() * TICKS) * period + random() * oneOf([40, period])]),
    kind: 'server dies' as const,
    pick: random(),
    share: 1,
  }));
  const [kind, workMs, delayMs] = [oneOf(['cron', 'interval']), oneOf([5, 1_000, 5_000]), oneOf([0, 2, 8])];
  return {
    ...planOf(seed, 'redlock'),
    ...NO_CALLERS,
    ms: TICKS * period,
    servers,
    clients: oneOf([2, 3, 4, 5]),
    slow: 1,
    slowMs: oneOf([0, 1, 4]),
    clockError: oneOf([0, 0.001]),
    // A cooldown starts at the time in the token. A token ahead of the clock would extend the cooldown and make an
    // interval skip a tick.
    aheadMs: 0,
    faults: faults.sort((one, other) => one.at - other.at),
    redlockTask: { kind, period, workMs, delayMs },
  };
}

/**
 * The `cronTime` of a job that fires at each multiple of a period.
 *
 * @param period in ms
 */
export function cronTimeOf(period: number) {
  const after = (start: Date) => (Math.floor(start.getTime() / period) + 1) * period;
  return {
    source: `every ${period} ms`,
    timeZone: 'UTC',
    getNextDateFrom: (start: Date) => ({ toMillis: () => after(start) }),
  };
}
