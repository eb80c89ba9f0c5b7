import { setImmediate as turn } from 'node:timers/promises';
import type { LockClient } from 'nestjs-redis-lock';

/** What was observed of callers that take the same keys. */
export interface Seen {
  /** How many calls got through. */
  calls: number;
  /** How many were inside of one key at the same time, at most. */
  most: number;
}

/** Counts the callers that hold each key. */
export class Inside {
  readonly seen: Seen = { calls: 0, most: 0 };
  private readonly counts = new Map<string, number>();

  async of(keys: readonly string[], work: () => Promise<unknown> = turn): Promise<void> {
    for (const key of keys) this.change(key, 1);
    await work();
    for (const key of keys) this.change(key, -1);
    this.seen.calls++;
  }

  private change(key: string, by: number): void {
    const count = (this.counts.get(key) ?? 0) + by;
    this.counts.set(key, count);
    this.seen.most = Math.max(this.seen.most, count);
  }
}

/** Pairs of callers that want the same two keys, one in this order and one in the other. */
export async function opposedPairs(clients: readonly LockClient[], pairs = 100): Promise<Seen> {
  const inside = new Inside();
  const call = async (keys: readonly string[], client: LockClient | undefined): Promise<void> =>
    client?.run(keys, async (lock) => inside.of(lock.keys), { wait: '150s' });
  await Promise.all(
    Array.from({ length: pairs }, async (_, pair) => {
      const [one, other] = [clients[pair % clients.length], clients[(pair + 1) % clients.length]];
      await Promise.all([call(['a', 'b'], one), call(['b', 'a'], other)]);
    }),
  );
  return inside.seen;
}
