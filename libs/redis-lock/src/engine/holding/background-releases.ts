import type { LockHandle } from '../common/lock-handle.js';

/** The releases whose callers have gone on without the reply. */
export class BackgroundReleases {
  private readonly byKey = new Map<string, Set<Promise<unknown>>>();

  /** Releases a lock, and remembers its keys until the store has replied. */
  start(lock: LockHandle): void {
    const release = lock.release();
    for (const key of lock.keys) {
      const pending = this.byKey.get(key) ?? new Set();
      this.byKey.set(key, pending.add(release));
      void release.then(() => {
        pending.delete(release);
        if (pending.size === 0) this.byKey.delete(key);
      });
    }
  }

  /** Resolves once the releases of a key have ended. Undefined if there are none. */
  of(key: string): Promise<unknown> | undefined {
    const pending = this.byKey.get(key);
    return pending && Promise.all(pending);
  }

  /** Waits for those that are under way, which takes `commandTimeout` at most. */
  async finish(): Promise<void> {
    await Promise.all([...this.byKey.values()].flatMap((pending) => [...pending]));
  }
}
