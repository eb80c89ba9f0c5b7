import type { ShareHolder } from '../../store/lock-store.js';
import { LockAccess } from '../running/lock-access.js';
import { type AccessOptions, type LockOptions } from '../options/lock-options.js';
import type { LockRunner } from '../running/lock-runner.js';
import type { LockKey } from '../key/lock-key.js';
import { checkPermits } from '../options/permit-options.js';
import { lockSubject } from '../../shared/invalid-option.js';

/** Options for acquiring permits of a semaphore. */
export type PermitOptions = AccessOptions & Pick<LockOptions, 'take'>;

/** The permits of a semaphore, and their holders. */
export interface SemaphoreState {
  /** How many permits there are, according to this process. */
  readonly permits: number;
  /** How many permits are free. Waiting callers get them first. */
  readonly available: number;
  readonly holders: readonly ShareHolder[];
  /**
   * How many entries are in the semaphore's queue in Redis, which can be fewer than the waiting callers. That's because
   * callers in the same process share one entry if they want the same number of permits. A caller with `fair: true`
   * always has its own entry.
   */
  readonly queued: number;
}

/**
 * Limits how many callers run at the same time, across all nodes. To limit the calls *per second*, also set `minHold`,
 * so that each call keeps its permit for at least that long.
 *
 * Callers are served in order of arrival, even if the first in the queue waits for many permits. If a process dies, its
 * permits become free when their leases (`ttl`) expire, and other holders keep their permits.
 */
export class Semaphore extends LockAccess<PermitOptions> {
  /** @internal */
  constructor(
    private readonly locks: LockRunner,
    private readonly lock: LockKey,
    private limit: number,
  ) {
    super(locks, lock, { permits: () => this.limit });
    this.limit = checkPermits(limit, lockSubject(lock.text));
  }

  /**
   * The semaphore's total number of permits, which you can change at any time. A change applies at once to the callers
   * that wait in this process, and takes no permits away from current holders. Other processes don't see the change:
   * each process applies its own number to its own callers.
   * @throws LockArgumentError if you set it to anything but a whole number from 1 to 1,000,000.
   */
  get permits(): number {
    return this.limit;
  }

  set permits(permits: number) {
    this.limit = checkPermits(permits, lockSubject(this.key));
    this.locks.engine.pollWaiters(this.lock);
  }

  /**
   * Returns the current holders. The result may be stale by the time you get it.
   * @throws LockUnavailableError, LockShutdownError, LockArgumentError.
   */
  async inspect(): Promise<SemaphoreState> {
    const { holders, permits: used, queued } = await this.locks.holdersOf(this.lock);
    const { permits } = this;
    return { permits, available: Math.max(0, permits - used), holders, queued };
  }
}
