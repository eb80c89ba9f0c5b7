/** A key that callers of this process have waited for. */
export interface HotKey {
  readonly key: string;
  /** How many callers have waited for it. */
  readonly waits: number;
  /** How long they have waited in total, in ms. */
  readonly waitedMs: number;
}

/** How many keys are counted at the same time. */
const CAPACITY = 200;

/**
 * Finds the keys that callers wait for most, in bounded memory. A new key replaces the key with the least wait time,
 * and inherits its counts. So a count may be too high, by at most that of the last key in the list.
 * @see https://www.cs.ucsb.edu/sites/default/files/documents/2005-23.pdf (Space-Saving)
 */
export class HotKeys {
  private readonly keys = new Map<string, { waits: number; waitedMs: number }>();

  record(key: string, ms: number): void {
    let counted = this.keys.get(key);
    if (!counted) {
      counted = this.keys.size < CAPACITY ? { waits: 0, waitedMs: 0 } : this.removeLeast();
      this.keys.set(key, counted);
    }
    counted.waits++;
    counted.waitedMs += ms;
  }

  /** The keys with the longest waits first. */
  top(count: number): HotKey[] {
    const all = [...this.keys].map(([key, counted]) => ({ key, ...counted }));
    return all.sort((one, other) => other.waitedMs - one.waitedMs).slice(0, count);
  }

  private removeLeast(): { waits: number; waitedMs: number } {
    let least: [string, { waits: number; waitedMs: number }] | undefined;
    for (const entry of this.keys) if (!least || entry[1].waitedMs < least[1].waitedMs) least = entry;
    if (!least) return { waits: 0, waitedMs: 0 };
    this.keys.delete(least[0]);
    return least[1];
  }
}
