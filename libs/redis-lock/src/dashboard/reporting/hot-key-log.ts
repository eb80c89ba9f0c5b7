import { HotKeys } from '../../engine/observing/hot-keys.js';
import type { HotKeyRow } from '../frames.js';
import { POINT_MS, POINTS } from './messages.js';

/** The log has two windows, the current and the previous one. Each lasts this long, in ms. */
const HALF_MS = (POINT_MS * POINTS) / 2;

/** How many keys are reported. */
const HOTTEST = 20;

/** The keys that callers have waited for most in the last minutes. */
export class HotKeyLog {
  private earlier = new HotKeys();
  private current = new HotKeys();
  private since = Date.now();

  waited(key: string, ms: number): void {
    this.rotate();
    this.current.record(key, ms);
  }

  rows(): HotKeyRow[] {
    this.rotate();
    return mergeHotKeys([...this.earlier.top(HOTTEST), ...this.current.top(HOTTEST)]);
  }

  private rotate(): void {
    const halves = Math.floor((Date.now() - this.since) / HALF_MS);
    if (halves < 1) return;
    this.earlier = halves === 1 ? this.current : new HotKeys();
    this.current = new HotKeys();
    this.since += halves * HALF_MS;
  }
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
