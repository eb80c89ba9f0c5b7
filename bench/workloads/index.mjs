/**
 * @typedef {import('../competitors/index.mjs').Competitor} Competitor
 * @typedef {import('../lib/measure.mjs').RoundResult} RoundResult
 *
 * @typedef {object} RoundContext what a round gets, in a process of its own
 * @property {string} url
 * @property {string} lib the library's package folder
 * @property {import('../lib/redis-counters.mjs').RedisCounters} counters
 * @property {(options?: Partial<import('../competitors/index.mjs').OpenOptions>, url?: string) => Promise<import('../competitors/index.mjs').LockUser>} open
 *   a new client of the competitor
 * @property {(count: number, body: (workers: import('../lib/workers.mjs').Workers) => Promise<RoundResult>) => Promise<RoundResult>} withWorkers
 *   processes with a client each, see the work's `worker`
 * @property {(warmUpMs: number, round: (ms: number) => Promise<RoundResult>) => Promise<never>} repeat
 *   for a work that `staysWarm`: warms up once, then runs a short round whenever it's this competitor's turn
 * @property {boolean} quick
 * @property {number} seconds how long a round is at least
 * @property {number} cutOffMs when a burst is given up
 *
 * @typedef {object} Column
 * @property {string} title
 * @property {string} figure of the round's result
 * @property {number} [digits]
 *
 * @typedef {object} Workload
 * @property {string} name for --only
 * @property {string} title
 * @property {(competitor: Competitor) => boolean} takes whether this competitor does this work
 * @property {number} [retryMs] how often the peers that poll ask again, where another pause makes them faster
 * @property {boolean} [staysWarm] one process per competitor runs many short rounds; see `repeat`
 * @property {Column[]} [columns] instead of the usual ones
 * @property {number} [rounds] instead of the usual number
 * @property {(context: RoundContext, competitor: Competitor) => Promise<RoundResult>} run
 * @property {(context: RoundContext, worker: import('../lib/workers.mjs').WorkerSide) => Promise<void>} [worker]
 */
import { burst1000, burst200 } from './burst.mjs';
import { fairWorkloads } from './fair.mjs';
import { decorated } from './decorated.mjs';
import { memory } from './memory.mjs';
import { ownKeys, ownKeys8, ownKeysCluster, ownKeysHeld, ownKeysNodes, ownKeysSemaphore, single } from './own-keys.mjs';
import { nodes } from './nodes.mjs';
import { distantProcesses, distantWorkers, processes, readWrite, semaphore } from './processes.mjs';
import { sharedKeysWorkloads } from './shared-keys.mjs';
import { sustained1000, sustained200 } from './sustained.mjs';
import { wake } from './wake.mjs';
import { distant } from './distant.mjs';
import { replicated } from './replicated.mjs';
import { routeWorkloads } from './route.mjs';

/** The shortest default among the peers. */
export const defaultRetryMs = 10;

/** @type {Workload[]} a new work needs its file and a line here */
export const workloads = [
  single,
  ownKeys8,
  ownKeys,
  ownKeysHeld,
  ownKeysSemaphore,
  ownKeysCluster,
  ownKeysNodes,
  ...sharedKeysWorkloads,
  distant,
  ...routeWorkloads,
  burst200,
  burst1000,
  sustained200,
  sustained1000,
  ...fairWorkloads,
  processes,
  distantProcesses,
  distantWorkers,
  semaphore,
  readWrite,
  nodes,
  replicated,
  wake,
  memory,
  decorated,
];
