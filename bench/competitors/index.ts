import { ownCoalesce, redisSemaphoreCoalesce } from './coalesce.ts';
import { floor } from './floor.ts';
import { nodeIdempotency } from './node-idempotency.ts';
import { majority, ownNodes, redisSemaphoreNodes } from './nodes.ts';
import { baseline, baselineOf, own, ownFair, ownMetrics, ownReplicated } from './own.ts';
import { ownReadWrite, ownWithoutReaders } from './read-write.ts';
import { redisKitLock } from './redis-kit-lock.ts';
import { redisSemaphore } from './redis-semaphore.ts';
import { redlockUniversal } from './redlock-universal.ts';
import { ownReaders, ownSemaphore, redisSemaphoreReaders, redisSemaphoreSemaphore } from './semaphores.ts';
import { sesamecareRedlock } from './sesamecare-redlock.ts';
import { ownBackground, ownRun } from './single.ts';
import { simpleRedisMutex } from './simple-redis-mutex.ts';
import { verrou } from './verrou.ts';

export interface OpenOptions {
  /** The library's package folder. */
  lib: string;
  /** How often a peer that polls asks again. */
  retryMs: number;
  /** Instead of the URL, for this library and redis-semaphore. */
  cluster?: { host: string; port: number }[];
}

/** What a work gets to know of a competitor. */
export interface LockUser {
  /** Waits without end; gives the release, and how many permits it has, 1 unless it says so. */
  acquire: (key: string) => Promise<(() => Promise<unknown>) & { permits?: number }>;
  close: () => unknown;
}

export interface Competitor {
  /** As it is shown. */
  name: string;
  /** Those after `peer` do one kind of work only. */
  group:
    | 'own'
    | 'floor'
    | 'peer'
    | 'single'
    | 'distant'
    | 'nodes'
    | 'semaphore'
    | 'readers'
    | 'read/write'
    | 'coalesce'
    | 'replicated'
    | 'metrics'
    | 'idempotency';
  /** False: it has no way to wait for a key that is held. */
  waits?: boolean;
  open: (url: string, options: OpenOptions) => Promise<LockUser>;
}

export const competitors: Competitor[] = [
  own,
  baseline,
  ownFair,
  floor,
  redlockUniversal,
  redisSemaphore,
  sesamecareRedlock,
  simpleRedisMutex,
  verrou,
  redisKitLock,
  ownRun,
  ownBackground,
  ownNodes,
  majority,
  redisSemaphoreNodes,
  ownSemaphore,
  redisSemaphoreSemaphore,
  ownReaders,
  redisSemaphoreReaders,
  ownCoalesce,
  redisSemaphoreCoalesce,
  ownReadWrite,
  ownWithoutReaders,
  ownReplicated,
  ownMetrics,
  nodeIdempotency,
  ...[ownNodes, ownSemaphore, ownReaders, ownCoalesce, ownReplicated, ownMetrics].map(baselineOf),
];

/** The lease of every lock of the benchmark. */
export { ttlMs } from './ttl.ts';
