import { HotKeys } from '../../engine/observing/hot-keys.js';
import type { HotKeyRow } from '../frames.js';
import { POINT_MS, POINTS, type ReportedHotKey } from './messages.js';

/** Waits are counted in windows of this length, in ms, and forgotten a window at a time. */
const WINDOW_MS = 15_000;

/** How many keys are reported. */
const HOTTEST = 20;

/** The keys that callers have waited for most, in the time that the activity covers. */
export class HotKeyLog {
  /** By the time at which each ends. */
  private readonly windows = new Map<number, HotKeys>();

  waited(key: string, ms: number): void {
    const end = Math.ceil(Date.now() / WINDOW_MS) * WINDOW_MS;
    let window = this.windows.get(end);
    if (!window) {
      this.forgetOld();
      this.windows.set(end, (window = new HotKeys()));
    }
    window.record(key, ms);
  }

  rows(): ReportedHotKey[] {
    this.forgetOld();
    const all = [...this.windows].flatMap(([end, window]) => window.top(Infinity).map((row) => ({ ...row, end })));
    return mergeHotKeys(all).map((sum) => ({
      ...sum,
      windows: all.filter(({ key }) => key === sum.key).map(({ end, waits, waitedMs }) => [end, waits, waitedMs]),
    }));
  }

  private forgetOld(): void {
    for (const end of this.windows.keys()) if (isOld(end)) this.windows.delete(end);
  }
}

function isOld(windowEnd: number): boolean {
  return windowEnd < Date.now() - POINT_MS * POINTS;
}

/** The waits of a reported key that still fall into the time that the activity covers. */
export function recentWaits({ key, windows }: ReportedHotKey): HotKeyRow[] {
  return windows.filter(([end]) => !isOld(end)).map(([, waits, waitedMs]) => ({ key, waits, waitedMs }));
}

/** Adds up the rows of each key, and returns the keys with the longest total waits. */
export function mergeHotKeys(rows: readonly HotKeyRow[]): HotKeyRow[] {
  const byKey = new Map<string, HotKeyRow>();
  for (const { key, waits, waitedMs } of rows) {
    const sum = byKey.get(key);
    byKey.set(key, { key, waits: waits + (sum?.waits ?? 0), waitedMs: waitedMs + (sum?.waitedMs ?? 0) });
  }
  return [...byKey.values()].sort((one, other) => other.waitedMs - one.waitedMs).slice(0, HOTTEST);
}
