import type { HotKey } from '../../engine/observing/hot-keys.js';
import type { Counts, LockCounts } from '../../engine/observing/lock-counts.js';
import type { ObservedCaller } from '../../engine/observing/monitor.js';

/**
 * The lock statistics of this process: totals since the client was created, and the current state. The time that a node
 * waits to become the leader doesn't count as waiting.
 */
export interface LockStats {
  /** When the client was created, in ms since the epoch. */
  readonly since: number;
  /**
   * The statistics for each key template, such as `order:<>`. The template with the longest total wait comes first.
   * Once there are 500 entries, all further templates are combined in one entry named `(others)`.
   */
  readonly templates: readonly TemplateStats[];
  /** The 20 keys that callers have waited for most. */
  readonly hotKeys: readonly HotKey[];
}

/** The locks of one template in this process. */
export interface TemplateStats {
  readonly template: string;
  /** How many locks are held now. */
  readonly held: number;
  /** How many callers are waiting because another caller holds the lock. */
  readonly waiting: number;
  /** How long the oldest waiter has waited, in ms; 0 if nobody waits. */
  readonly oldestWaiterMs: number;
  readonly acquisitions: number;
  /** How many callers found the lock taken. */
  readonly contentions: number;
  /** How many callers got the lock from another caller of this process, without Redis. */
  readonly handOvers: number;
  /** How many callers gave up after `wait`. */
  readonly timeouts: number;
  /** How many callers were rejected at once. */
  readonly busy: number;
  readonly lost: number;
  /**
   * The median, 99th percentile and maximum of how long callers waited until they got the lock or gave up, in ms. The
   * values are approximate, and can be up to 10% too high.
   */
  readonly waitMs: { readonly p50: number; readonly p99: number; readonly max: number };
}

/** How many hot keys to list. */
const MAX_HOT_KEYS = 20;

interface CurrentUse {
  held: number;
  waiting: number;
  oldestWaiterMs: number;
}

/** See LockClient.stats. */
export function toLockStats(counts: LockCounts, activities: Iterable<ObservedCaller>): LockStats {
  const current = new Map<Counts, CurrentUse>();
  for (const { template, waitedMs } of activities) {
    const counted = counts.of(template);
    const { held, waiting, oldestWaiterMs } = current.get(counted) ?? UNUSED;
    current.set(
      counted,
      waitedMs === undefined
        ? { held: held + 1, waiting, oldestWaiterMs }
        : { held, waiting: waiting + 1, oldestWaiterMs: Math.max(oldestWaiterMs, waitedMs) },
    );
  }
  const templates = [...counts.entries()].sort(([, one], [, other]) => totalWait(other) - totalWait(one));
  return {
    since: counts.since,
    templates: templates.map(([template, each]) => toTemplateStats(template, each, current.get(each) ?? UNUSED)),
    hotKeys: counts.hottest(MAX_HOT_KEYS),
  };
}

const UNUSED: CurrentUse = { held: 0, waiting: 0, oldestWaiterMs: 0 };

function totalWait({ waits }: Counts): number {
  return waits.count === 0 ? 0 : waits.mean * waits.count;
}

function toTemplateStats(template: string, { waits, ...counts }: Counts, current: CurrentUse): TemplateStats {
  const inMs = (us: number): number => (waits.count === 0 ? 0 : us / 1_000);
  const waitMs = { p50: inMs(waits.percentile(50)), p99: inMs(waits.percentile(99)), max: inMs(waits.max) };
  return { template, ...current, ...counts, waitMs };
}
