/**
 * @typedef {object} OpenOptions
 * @property {string} lib the library's package folder
 * @property {number} retryMs how often a peer that polls asks again
 * @property {{ host: string, port: number }[]} [cluster] instead of the URL, for this library and redis-semaphore
 *
 * @typedef {object} LockUser what a work gets to know of a competitor
 * @property {(key: string) => Promise<(() => Promise<unknown>) & { permits?: number }>} acquire waits without end; gives
 *   the release, and how many permits it has, 1 unless it says so
 * @property {() => unknown} close
 *
 * @typedef {object} Competitor
 * @property {string} name as it is shown
 * @property {'own' | 'floor' | 'peer' | 'single' | 'distant' | 'nodes' | 'semaphore' | 'readers' | 'read/write' | 'coalesce' | 'replicated' | 'metrics' | 'idempotency'} group those after
 *   `peer` do one kind of work only
 * @property {boolean} [waits] false: it has no way to wait for a key that is held
 * @property {(url: string, options: OpenOptions) => Promise<LockUser>} open
 */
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

/** @type {Competitor[]} */
export const competitors = [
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
