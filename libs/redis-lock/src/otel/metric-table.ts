/** One metric, as the meter creates it. */
export interface Metric {
  /** Follows {@link METRIC_PREFIX}. */
  readonly name: string;
  readonly kind: 'histogram' | 'counter' | 'up-down counter' | 'gauge';
  readonly unit: string;
  /** The attributes that distinguish its series. */
  readonly attributes: readonly string[];
  readonly description: string;
  /** The upper bounds of a histogram's buckets, in its unit. */
  readonly buckets?: readonly number[];
}

/** Starts the name of every metric. */
export const METRIC_PREFIX = 'nestjs_redis_lock.';

const LOCK = ['template', 'mode', 'client'];
/** A caller that gives up after the default `wait` of 5 s is a little late, and belongs in the bucket before 5.5. */
const WAITS = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 2.5, 5.5, 10, 30, 60];
const HOLDS = [...WAITS, 300, 600, 1_800, 3_600];
const COMMANDS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1];

/** All metrics. docs/monitoring.md has the same table. */
export const METRICS = {
  acquireDuration: {
    name: 'acquire.duration',
    kind: 'histogram',
    unit: 's',
    attributes: [...LOCK, 'path', 'error.type', 'candidate'],
    description: 'Time from asking for a lock until the caller has it or gives up',
    buckets: WAITS,
  },
  holdDuration: {
    name: 'hold.duration',
    kind: 'histogram',
    unit: 's',
    attributes: [...LOCK, 'outcome', 'error.type'],
    description: 'Time from acquiring a lock until it is released or lost',
    buckets: HOLDS,
  },
  holdCount: {
    name: 'hold.count',
    kind: 'up-down counter',
    unit: '{lock}',
    attributes: LOCK,
    description: 'Locks that are held right now',
  },
  waiterCount: {
    name: 'waiter.count',
    kind: 'up-down counter',
    unit: '{caller}',
    attributes: [...LOCK, 'candidate'],
    description: 'Callers that are waiting right now',
  },
  contentions: {
    name: 'contentions',
    kind: 'counter',
    unit: '{caller}',
    attributes: LOCK,
    description: 'Callers that found the lock taken',
  },
  handOvers: {
    name: 'hand_overs',
    kind: 'counter',
    unit: '{lock}',
    attributes: LOCK,
    description: 'Locks handed over within a process, without Redis',
  },
  coalesced: {
    name: 'coalesced',
    kind: 'counter',
    unit: '{caller}',
    attributes: LOCK,
    description: "Callers that joined another caller's run instead of running",
  },
  lost: {
    name: 'lost',
    kind: 'counter',
    unit: '{lock}',
    attributes: [...LOCK, 'reason'],
    description: 'Locks that ended before their holders released them',
  },
  renewals: {
    name: 'renewals',
    kind: 'counter',
    unit: '{renewal}',
    attributes: [...LOCK, 'error.type'],
    description: 'Lease renewals, including failed ones',
  },
  taskRuns: {
    name: 'task.runs',
    kind: 'counter',
    unit: '{run}',
    attributes: [...LOCK, 'outcome', 'code', 'retry'],
    description: 'Scheduled tasks that were due on this node',
  },
  taskProblems: {
    name: 'task.problems',
    kind: 'counter',
    unit: '{tick}',
    attributes: [...LOCK, 'reason'],
    description: 'Ticks that were missed, abandoned by their node, or out of attempts',
  },
  taskLastSuccess: {
    name: 'task.last_success',
    kind: 'gauge',
    unit: 's',
    attributes: LOCK,
    description: 'Unix time of the last successful run that this node knows of',
  },
  taskPaused: {
    name: 'task.paused',
    kind: 'gauge',
    unit: '{task}',
    attributes: LOCK,
    description: '1 while the task is paused, else 0',
  },
  taskRemoved: {
    name: 'task.removed',
    kind: 'gauge',
    unit: '{task}',
    attributes: LOCK,
    description: '1 from the removal of the task until it is defined or due again, else 0',
  },
  renewalLag: {
    name: 'renewal.lag',
    kind: 'gauge',
    unit: 's',
    attributes: ['client'],
    description: 'How overdue the most urgent renewal is',
  },
  degraded: {
    name: 'degraded',
    kind: 'gauge',
    unit: '',
    attributes: ['client', 'reason'],
    description: '1 while something is wrong with the locks, 0 otherwise',
  },
  commandDuration: {
    name: 'command.duration',
    kind: 'histogram',
    unit: 's',
    attributes: ['client', 'script', 'error.type'],
    description: 'Round-trip time of Redis commands',
    buckets: COMMANDS,
  },
} as const satisfies Record<string, Metric>;
