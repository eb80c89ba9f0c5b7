/**
 * @typedef {import('../competitors/index.ts').Competitor} Competitor
 * @typedef {import('../lib/measure.ts').RoundResult} RoundResult
 *
 * @typedef {object} RoundContext what a round gets, in a process of its own
 * @property {string} url
 * @property {string} lib the library's package folder
 * @property {import('../lib/redis-counters.ts').RedisCounters} counters
 * @property {(options?: Partial<import('../competitors/index.ts').OpenOptions>, url?: string) => Promise<import('../competitors/index.ts').LockUser>} open
 *   a new client of the competitor
 * @property {(count: number, body: (workers: import('../lib/workers.ts').Workers) => Promise<RoundResult>) => Promise<RoundResult>} withWorkers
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
 * @property {(context: RoundContext, worker: import('../lib/workers.ts').WorkerSide) => Promise<void>} [worker]
 */
import { burst1000, burst200 } from './burst.ts';
import { fairWorkloads } from './fair.ts';
import { decorated } from './decorated.ts';
import { memory } from './memory.ts';
import { ownKeys, ownKeys8, ownKeysCluster, ownKeysNodes, ownKeysSemaphore, single } from './own-keys.ts';
import { nodes } from './nodes.ts';
import { distantProcesses, distantWorkers, processes, readWrite, semaphore } from './processes.ts';
import { sharedKeysWorkloads } from './shared-keys.ts';
import { sustained1000, sustained200 } from './sustained.ts';
import { wake } from './wake.ts';
import { distant } from './distant.ts';
import { replicated } from './replicated.ts';
import { routeWorkloads } from './route.ts';

/** The shortest default among the peers. */
export const defaultRetryMs = 10;

/** @type {Workload[]} a new work needs its file and a line here */
export const workloads = [
  single,
  ownKeys8,
  ownKeys,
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
