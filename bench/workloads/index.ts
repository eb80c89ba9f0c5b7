import type { Competitor, LockUser, OpenOptions } from '../competitors/index.ts';
import type { RoundResult } from '../lib/measure.ts';
import type { RedisCounters } from '../lib/redis-counters.ts';
import type { WorkerSide, Workers } from '../lib/workers.ts';
import { burst1000, burst200 } from './burst.ts';
import { fairWorkloads } from './fair.ts';
import { decorated } from './decorated.ts';
import { memory } from './memory.ts';
import { ownKeys, ownKeys8, ownKeysCluster, ownKeysHeld, ownKeysNodes, ownKeysSemaphore, single } from './own-keys.ts';
import { nodes } from './nodes.ts';
import { distantProcesses, distantWorkers, processes, readWrite, semaphore } from './processes.ts';
import { sharedKeysWorkloads } from './shared-keys.ts';
import { sustained1000, sustained200 } from './sustained.ts';
import { wake } from './wake.ts';
import { distant } from './distant.ts';
import { replicated } from './replicated.ts';
import { routeWorkloads } from './route.ts';

/** What a round gets, in a process of its own. */
export interface RoundContext {
  url: string;
  /** The library's package folder. */
  lib: string;
  counters: RedisCounters;
  /** A new client of the competitor. */
  open: (options?: Partial<OpenOptions>, url?: string) => Promise<LockUser>;
  /** Processes with a client each, see the work's `worker`. */
  withWorkers: (count: number, body: (workers: Workers) => Promise<RoundResult>) => Promise<RoundResult>;
  /** For a work that `staysWarm`: warms up once, then runs a short round whenever it's this competitor's turn. */
  repeat: (warmUpMs: number, round: (ms: number) => Promise<RoundResult>) => Promise<never>;
  quick: boolean;
  /** How long a round is at least. */
  seconds: number;
  /** When a burst is given up. */
  cutOffMs: number;
}

export interface Column {
  title: string;
  /** Of the round's result. */
  figure: string;
  digits?: number;
}

export interface Workload {
  /** For --only. */
  name: string;
  title: string;
  /** Whether this competitor does this work. */
  takes: (competitor: Competitor) => boolean;
  /** How often the peers that poll ask again, where another pause makes them faster. */
  retryMs?: number;
  /** One process per competitor runs many short rounds; see `repeat`. */
  staysWarm?: boolean;
  /** Instead of the usual ones. */
  columns?: Column[];
  /** Instead of the usual number. */
  rounds?: number;
  run: (context: RoundContext, competitor: Competitor) => Promise<RoundResult>;
  worker?: (context: RoundContext, worker: WorkerSide) => Promise<void>;
}

/** The shortest default among the peers. */
export const defaultRetryMs = 10;

/** A new work needs its file and a line here. */
export const workloads: Workload[] = [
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
