import { randomOf } from '../../campaign/plan.ts';
import { addRefusals, planOf } from '../plan.ts';
import { deploymentPlanOf } from './deployment-plan.ts';

/**
 * @typedef {object} TaskPlan the scheduled task that all nodes have; times are in ms
 * @property {number} period
 * @property {number} workMs how long a run takes at most
 * @property {number} throws the fraction of runs that throw
 * @property {number} [standby] the fraction of nodes whose `when` is false until the plan ends
 * @property {{ ttl: number, catchUp?: number, attempts?: number }} options
 * @property {{ at: number, kind: (typeof ACTIONS)[number], pick: number, share: number }[]} actions what the operator
 *   does
 *
 * @typedef {object} RedlockTaskPlan the scheduled task that all nodes have, on Redlock
 * @property {'cron' | 'interval'} kind
 * @property {number} period
 * @property {number} workMs how long a run takes at most
 * @property {number} delayMs the longest fixed delay between a node and a server, each way
 */

/** The number of ticks per seed. */
const TICKS = 50;

/** Lower seeds have no standby nodes, because tests rely on their plans. */
const STANDBY_FROM_SEED = 100_000_000;

const NO_CALLERS = { callers: 0, keys: 0, operations: [], ttls: [] };

/** None of these faults loses data in Redis, because a task has no guarantees once its record is lost. */
const FAULTS = /** @type {const} */ ([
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
]);

const ACTIONS = /** @type {const} */ (['pause', 'pause until', 'resume', 'resume', 'run', 'run a tick', 'switch off']);

/**
 * Builds a plan in which nodes run a scheduled task instead of callers. For every third seed, deployments change the
 * task and there are no faults, so that each skipped call and each alarm can be checked.
 *
 * @param {number} seed
 * @returns {import('../plan.ts').Plan}
 */
export function taskPlanOf(seed) {
  const random = randomOf(seed ^ 0x71c5);
  const base = { ...planOf(seed, 'single'), ...NO_CALLERS };
  if (seed % 3 === 0) {
    const clients = 1 + Math.floor(random() * 3);
    const deployments = deploymentPlanOf(random, clients);
    const ms = deployments.steps.reduce((sum, step) => sum + step.ms, 0);
    return { ...base, ms, clients, slowMs: 20, lateGrants: 0, clockError: 0, aheadMs: 0, faults: [], deployments };
  }
  /** @template T @param {readonly T[]} values */
  const oneOf = (values) => /** @type {T} */ (values[Math.floor(random() * values.length)]);
  const period = oneOf([2_000, 10_000, 40_000, 120_000]);
  const workMs = oneOf([5, 1_000, 5_000, 20_000]);
  /** @type {TaskPlan['options']} */
  let options = {
    ttl: oneOf([2_500, 10_000, 30_000]),
    catchUp: oneOf([undefined, 45_000, 3_600_000, 3_600_000]),
    attempts: oneOf([2, 3, 5]),
  };
  if (options.catchUp && random() < 0.25) options.attempts = 1;
  if (random() < 0.5) options = { ttl: options.ttl };
  // Some plans have only clean shutdowns, which must not drop a tick that a node has claimed.
  const kinds = random() < 0.15 ? [/** @type {const} */ ('replace')] : FAULTS.filter(() => random() < 0.5);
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
 *
 * @param {number} seed
 * @returns {import('../plan.ts').Plan}
 */
export function redlockTaskPlanOf(seed) {
  const random = randomOf(seed ^ 0x71c5);
  /** @template const T @param {readonly T[]} values */
  const oneOf = (values) => /** @type {T} */ (values[Math.floor(random() * values.length)]);
  const [servers, period] = [oneOf([3, 5]), oneOf([2_000, 10_000])];
  const faults = Array.from({ length: Math.floor((random() * (servers + 1)) / 2) }, () => ({
    at: oneOf([0, Math.floor(random() * TICKS) * period + random() * oneOf([40, period])]),
    kind: /** @type {const} */ ('server dies'),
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

/** The `cronTime` of a job that fires at each multiple of a period. @param {number} period in ms */
export function cronTimeOf(period) {
  const after = (/** @type {Date} */ start) => (Math.floor(start.getTime() / period) + 1) * period;
  return {
    source: `every ${period} ms`,
    timeZone: 'UTC',
    getNextDateFrom: (/** @type {Date} */ start) => ({ toMillis: () => after(start) }),
  };
}
