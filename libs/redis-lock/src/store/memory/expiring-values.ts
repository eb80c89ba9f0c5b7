import { MAX_DURATION_MS } from '../../shared/duration.js';
import { time } from '../../shared/time.js';
import { leaseNow } from './lease-clock.js';

interface Entry<Value> {
  readonly value: Value;
  readonly endsAt: number;
  readonly timer: NodeJS.Timeout;
}

/** A map whose values expire. It holds the results of idempotent calls, and the highest fencing tokens. */
export class ExpiringValues<Value> {
  private readonly entries = new Map<string, Entry<Value>>();

  get(key: string): Value | undefined {
    const entry = this.entries.get(key);
    return entry && entry.endsAt > leaseNow() ? entry.value : undefined;
  }

  keys(): Iterable<string> {
    return this.entries.keys();
  }

  /** Replaces any earlier value. */
  set(key: string, value: Value, keepMs: number): void {
    time.clearTimeout(this.entries.get(key)?.timer);
    const endsAt = leaseNow() + keepMs;
    // `keepMs` may exceed the longest delay that a timer supports.
    const timer =
      keepMs > MAX_DURATION_MS
        ? time.setTimeout(() => this.set(key, value, Math.max(0, endsAt - leaseNow())), MAX_DURATION_MS)
        : time.setTimeout(() => this.entries.delete(key), keepMs);
    timer.unref();
    this.entries.set(key, { value, endsAt, timer });
  }

  clear(): void {
    for (const { timer } of this.entries.values()) time.clearTimeout(timer);
    this.entries.clear();
  }
}
