import { time } from '../../shared/time.js';
import type { LockHandle } from '../common/lock-handle.js';

/** The releases whose callers have gone on without the reply. */
export class BackgroundReleases {
  private readonly byKey = new Map<string, Set<Promise<unknown>>>();
  /** The releases that somebody waits for. */
  private readonly awaited = new WeakSet<Set<Promise<unknown>>>();

  /**
   * Releases a lock, and remembers its keys until the store has replied. Resolves at the end of this turn of the event
   * loop at the latest, when the store has written its batch: the caller may then block or exit.
   */
  start(lock: LockHandle): Promise<void> {
    const release = lock.release();
    for (const key of lock.keys) {
      const pending = this.byKey.get(key) ?? new Set();
      this.byKey.set(key, pending.add(release));
      void release.then(() => {
        pending.delete(release);
        if (pending.size === 0) this.byKey.delete(key);
      });
    }
    return new Promise((resolve) => {
      time.setImmediate(resolve);
      // Fake timers may hold the immediate back.
      void release.then(() => resolve());
    });
  }

  /**
   * Resolves once the releases of a key have ended. Undefined if there are none.
   * @param mayQueue the caller needs to wait only if another does, which it must not overtake.
   */
  of(key: string, mayQueue = false): Promise<unknown> | undefined {
    const pending = this.byKey.get(key);
    if (!pending || (mayQueue && !this.awaited.has(pending))) return undefined;
    this.awaited.add(pending);
    return Promise.all(pending);
  }

  /** Waits for those that are under way, which takes `commandTimeout` at most. */
  async finish(): Promise<void> {
    await Promise.all([...this.byKey.values()].flatMap((pending) => [...pending]));
  }
}
