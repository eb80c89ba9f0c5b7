import type { LockRunner, LockedWork } from './lock-runner.js';
import type { LockHandle } from '../../engine/model/lock-handle.js';
import type { LockKey } from '../key/lock-key.js';
import type { AccessOptions, LockOptions } from '../options/lock-options.js';
import { assertAllowedAt } from '../options/option-table.js';
import { assertOptionsObject, lockSubject } from '../../shared/invalid-option.js';
import type { TryRunResult } from './try-run.js';

/**
 * A lock whose key and kind are already chosen, such as a semaphore, or the read or write side of a read/write lock.
 * Its methods work like the LockClient methods of the same name, and throw the same errors, but take no key.
 */
export class LockAccess<Options extends AccessOptions = AccessOptions> {
  /** @internal */
  constructor(
    private readonly client: LockRunner,
    private readonly name: LockKey,
    private readonly kind: LockOptions,
  ) {}

  /** The key, as you named it. */
  get key(): string {
    return this.name.text;
  }

  /** Runs the work under the lock and returns its result; see `LockClient.run`. */
  async run<T>(work: LockedWork<T>, options?: Options): Promise<T> {
    return this.client.run(this.name, work, this.with(options));
  }

  /**
   * Runs `work` under the lock, like {@link run}, but returns `{ ran: false, reason }` instead of throwing if the lock
   * is busy. See `LockClient.tryRun`.
   */
  async tryRun<T>(work: LockedWork<T>, options?: Options): Promise<TryRunResult<T>> {
    return this.client.tryRun(this.name, work, this.with(options));
  }

  /** Acquires the lock and returns its handle; see `LockClient.acquire`. */
  async acquire(options?: Options): Promise<LockHandle> {
    return this.client.acquire(this.name, this.with(options));
  }

  /** Like {@link acquire}, but returns null if it doesn't get the lock; see `LockClient.tryAcquire`. */
  async tryAcquire(options?: Options): Promise<LockHandle | null> {
    return this.client.tryAcquire(this.name, this.with(options));
  }

  /** @throws LockArgumentError for an option that is already set. */
  private with(options: Options | undefined): LockOptions {
    if (options === undefined) return this.kind;
    assertOptionsObject(options, lockSubject(this.key));
    assertAllowedAt(options, 'mode' in this.kind ? 'readWrite' : 'semaphore', lockSubject(this.key));
    return { ...options, ...this.kind };
  }
}
