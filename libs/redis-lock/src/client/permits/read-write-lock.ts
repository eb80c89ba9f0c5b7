import type { ShareHolder } from '../../store/lock-store.js';
import { LockAccess } from '../running/lock-access.js';
import type { LockRunner } from '../running/lock-runner.js';
import type { LockKey } from '../key/lock-key.js';

/** The holders of a read/write lock. */
export interface ReadWriteState {
  readonly readers: readonly ShareHolder[];
  readonly writer: ShareHolder | undefined;
  /**
   * How many entries are in the lock's queue in Redis, which can be fewer than the waiting callers. That's because the
   * waiting readers of a process share one entry, and so do its waiting writers. A caller with `fair: true` always has
   * its own entry.
   */
  readonly queued: number;
}

/**
 * A lock that many readers can hold together, or one writer alone. Callers are served in order of arrival, so new
 * readers queue behind a waiting writer. Each caller's hold has its own expiry time (lease).
 *
 * Code that runs inside the write lock can also take the read lock, but a reader can't become a writer.
 */
export class ReadWriteLock {
  /** The lock for readers, which share it. */
  readonly read: LockAccess;
  /** The lock for writers. {@link LockHandle.downgrade} turns a writer into a reader. */
  readonly write: LockAccess;

  /** @internal */
  constructor(
    private readonly locks: LockRunner,
    private readonly lock: LockKey,
  ) {
    this.read = new LockAccess(locks, lock, { mode: 'read' });
    this.write = new LockAccess(locks, lock, { mode: 'write' });
  }

  /** The key, as you named it. */
  get key(): string {
    return this.lock.text;
  }

  /**
   * Returns the current holders. The result may be stale by the time you get it.
   * @throws LockUnavailableError, LockShutdownError, LockArgumentError.
   */
  async inspect(): Promise<ReadWriteState> {
    const { holders, queued } = await this.locks.holdersOf(this.lock);
    const isWriter = ({ permits }: ShareHolder): boolean => permits > 1;
    return { readers: holders.filter((one) => !isWriter(one)), writer: holders.find(isWriter), queued };
  }
}
