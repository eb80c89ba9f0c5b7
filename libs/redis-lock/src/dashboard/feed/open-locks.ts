import type { LockClient } from '../../client/lock-client.js';
import { coreOf } from '../../client/core-of.js';
import { readToken } from '../../client/inspecting/end-hand-off.js';
import { toLockDetails, type LockDetails } from '../../client/inspecting/lock-details.js';
import { describeFreeKey } from '../../store/lock-store.js';
import type { LockEvent, LockRow, OpenLock } from '../frames.js';
import type { Report } from '../reporting/messages.js';
import { toHolders } from './lock-rows.js';
import { toWaiters, type WaitsByProcess } from './waiters.js';

export interface OpenLocksDeps {
  readonly client: LockClient;
  readonly rowOf: (lock: LockDetails, before: LockRow | undefined) => LockRow;
  readonly eventsOf: (key: string) => readonly LockEvent[];
  readonly waitsOf: (key: string) => WaitsByProcess;
  readonly reportOf: (process: string) => Report | undefined;
  /** Passes a read on to the list, so that both show the same. Returns the lock's row, if it's listed. */
  readonly updateList: (lock: LockDetails) => LockRow | undefined;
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

  /**
   * Inspects a lock that has just been opened, or else the one that was refreshed least recently. With one call per
   * frame, that takes up to 4 commands a second, or 6 for a lock that is handed off.
   */
  async refreshNext(): Promise<void> {
    const next = this.keys.find((key) => !this.byKey.has(key)) ?? this.keys[0];
    const count = next === undefined ? undefined : this.viewers.get(next);
    if (next === undefined || count === undefined) return;
    this.viewers.delete(next);
    this.viewers.set(next, count);
    const [lock, handOffToken] = await this.read(next).catch(() => []);
    const before = this.byKey.get(next);
    if (!this.viewers.has(next)) return;
    if (lock) this.byKey.set(next, { ...this.toOpenLock(lock, before, this.deps.updateList(lock)), handOffToken });
    else this.byKey.set(next, { ...(before ?? this.blankLock(next)), isStale: true });
  }

  private async read(key: string): Promise<[LockDetails, handOffToken: number | undefined]> {
    const { client } = this.deps;
    const lock = await client.inspect(key);
    return [lock, lock.handedOff ? await readToken(coreOf(client), key) : undefined];
  }

  private blankLock(key: string): OpenLock {
    return this.toOpenLock(toLockDetails(describeFreeKey(key)));
  }

  private toOpenLock(lock: LockDetails, before?: OpenLock, listed?: LockRow): OpenLock {
    return {
      ...(listed ?? this.deps.rowOf(lock, before)),
      holders: toHolders(lock, this.deps.reportOf, [...(before?.holders ?? []), ...(listed?.holders ?? [])]),
      waiters: toWaiters(lock, this.deps.waitsOf(lock.key)),
      hasMoreWaiters: lock.waiting > lock.waiters.length,
      events: [],
    };
  }
}
