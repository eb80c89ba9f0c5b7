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
   * How many entries are queued in Redis. Each fair caller has its own; otherwise, a process has one for all callers
   * that want the same number of permits.
   */
  readonly queued: number;
}

/**
 * Limits how many callers run at the same time, across all nodes. Callers are served in order of arrival, so no caller
 * overtakes one that waits for many permits. Each caller has its own lease: if a process dies, its permits, and only
 * those, become free when its leases end. For a limit *per second*, use a rate limiter such as `@nestjs/throttler`.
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
   * How many permits there are. You can change this at any time. It applies at once to callers waiting in this process,
   * and takes no permits away from their holders. Every process has its own number, and uses it for its own callers.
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
