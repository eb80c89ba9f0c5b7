import type { LockClient } from '../../client/lock-client.js';
import { toLockDetails, type LockDetails } from '../../client/inspecting/lock-details.js';
import { describeFreeKey } from '../../store/lock-store.js';
import type { LockEvent, LockRow, OpenLock } from '../frames.js';
import type { Waits } from '../reporting/messages.js';
import { toHolder, toWaiters } from './lock-rows.js';

export interface OpenLocksDeps {
  readonly client: LockClient;
  readonly rowOf: (lock: LockDetails, before: LockRow | undefined) => LockRow;
  readonly eventsOf: (key: string) => readonly LockEvent[];
  /** The callers that wait for a key, by process, as far as it's reported. */
  readonly waitsOf: (key: string) => ReadonlyMap<string, Waits> | undefined;
}

/** Tracks the locks whose details a page shows, and refreshes one of them at a time. */
export class OpenLocks {
  private readonly viewers = new Map<string, number>();
  private readonly byKey = new Map<string, OpenLock>();

  constructor(private readonly deps: OpenLocksDeps) {}

  get keys(): readonly string[] {
    return [...this.viewers.keys()];
  }

  /** Undefined until the lock has been inspected. */
  get(key: string): OpenLock | undefined {
    const lock = this.byKey.get(key);
    return lock && { ...lock, events: this.deps.eventsOf(key) };
  }

  open(key: string): void {
    this.viewers.set(key, (this.viewers.get(key) ?? 0) + 1);
  }

  close(key: string): void {
    const left = (this.viewers.get(key) ?? 0) - 1;
    if (left > 0) return void this.viewers.set(key, left);
    this.viewers.delete(key);
    this.byKey.delete(key);
  }

  /** Inspects a lock that has just been opened, or else the one that was refreshed least recently. */
  async refreshNext(): Promise<void> {
    const next = this.keys.find((key) => !this.byKey.has(key)) ?? this.keys[0];
    const count = next === undefined ? undefined : this.viewers.get(next);
    if (next === undefined || count === undefined) return;
    this.viewers.delete(next);
    this.viewers.set(next, count);
    const lock = await this.deps.client.inspect(next).catch(() => undefined);
    const before = this.byKey.get(next);
    const open = lock ? this.toOpenLock(lock, before) : { ...(before ?? this.blankLock(next)), isStale: true };
    if (this.viewers.has(next)) this.byKey.set(next, open);
  }

  private blankLock(key: string): OpenLock {
    return this.toOpenLock(toLockDetails(describeFreeKey(key)), undefined);
  }

  private toOpenLock(lock: LockDetails, before: OpenLock | undefined): OpenLock {
    const earlier = new Map(before?.holders.map((holder) => [holder.member, holder]));
    return {
      ...this.deps.rowOf(lock, before),
      holders: lock.holders.map((holder) => toHolder(holder, earlier.get(holder.member))),
      waiters: toWaiters(lock, this.deps.waitsOf(lock.key)),
      events: [],
    };
  }
}
