import type { AdminStore } from './port/admin.js';
import type { ResultStore } from './port/results.js';
import type { FenceStore } from './port/fences.js';
import type { HealthStore } from './port/health.js';
import type { JoinStore } from './port/joins.js';
import type { CoreStore } from './port/locks.js';
import type { PeerStore } from './port/peers.js';
import type { ShareStore } from './port/shares.js';
import type { TraceStore } from './port/traces.js';
import type { ObservableStore } from './port/command-observer.js';

export * from './port/admin.js';
export * from './port/results.js';
export * from './port/fences.js';
export * from './port/grants.js';
export * from './port/health.js';
export * from './port/joins.js';
export * from './port/locks.js';
export * from './port/peers.js';
export * from './port/shares.js';
export * from './port/traces.js';
export * from './port/command-observer.js';

/**
 * Where locks live. A store knows keys, members, tokens, leases and queues, but no callers, timers or async contexts of
 * the client. Test your own store with `storeContract` from `nestjs-redis-lock/testing`.
 *
 * A *member* is the ID of one acquisition, `<instance>#<n>`, where the instance stands for the client. The client
 * creates it without white space, and never uses one twice. Every method rejects with LockUnavailableError if the store
 * can't be reached, and the command may have run anyway.
 *
 * Every store has `acquire`, `release`, `renew`, `inspect`, `grants` and `close`. The rest is optional, but comes in
 * groups that you implement completely or not at all: `holders` and `reduce` for semaphores and read/write locks,
 * `join` and `handOff` for locks that others can join, `ping` and `problems` for health checks, `keepTrace` and `readTrace`
 * for tracing, `observe`, `raiseFence`, `answers`, `admin`, and `peers`.
 */
export interface LockStore
  extends
    CoreStore,
    ShareStore,
    JoinStore,
    FenceStore,
    ResultStore,
    AdminStore,
    HealthStore,
    TraceStore,
    PeerStore,
    ObservableStore {
  /**
   * What this store doesn't support. Callers that ask for it are refused. A store without a queue must list `fair`.
   * Absent means that everything is supported.
   */
  readonly unsupported?: readonly LockFeature[];
  /**
   * The same as `unsupported`. If a store has both lists, both count.
   * @deprecated Use `unsupported`.
   */
  readonly lacks?: readonly LockFeature[];
}

/**
 * What a store may not support:
 * - `fair`: serving callers strictly in order of arrival
 * - `fencing`: tokens that are guaranteed to grow
 * - `replicas`: locks that wait until replicas have them
 * - `shares`: locks that several members hold together
 */
export type LockFeature = 'fair' | 'fencing' | 'replicas' | 'shares';
