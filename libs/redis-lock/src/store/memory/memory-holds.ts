import { time } from '../../shared/time.js';
import { leaseNow } from './lease-clock.js';

/** The holder of a key, with its token and expiry. */
export interface StoredHold {
  /** Undefined during the `minHold` cooldown. */
  readonly member: string | undefined;
  readonly token: number;
  readonly expiresAt: number;
  /** The deadline of an unconfirmed grant, which is before its lease ends. */
  readonly voidAt?: number;
  /** The members that joined the lock, and when each lease ends. Undefined if no member ever joined. */
  readonly others?: ReadonlyMap<string, number>;
  readonly lastJoined?: string | undefined;
}

/** The held locks. A timer removes each expired hold, even if its key is never accessed again. */
export class MemoryHolds {
  private readonly entries = new Map<string, StoredHold & { readonly timer: NodeJS.Timeout }>();

  /** @param onGrantExpired called when an unconfirmed grant is removed. */
  constructor(private readonly onGrantExpired: (key: string, member: string | undefined) => void) {}

  find(key: string): StoredHold | undefined {
    const hold = this.entries.get(key);
    if (!hold || endOf(hold) > leaseNow()) return hold;
    this.remove(key);
    if (hold.voidAt !== undefined) this.onGrantExpired(key, hold.member);
    return undefined;
  }

  keys(): string[] {
    return [...this.entries.keys()].filter((key) => this.find(key));
  }

  /** Replaces any earlier hold. */
  put(key: string, hold: StoredHold): void {
    this.remove(key);
    const timer = time.setTimeout(() => this.find(key), Math.max(0, endOf(hold) - leaseNow() + 1));
    timer.unref();
    this.entries.set(key, { ...hold, timer });
  }

  remove(key: string): void {
    time.clearTimeout(this.entries.get(key)?.timer);
    this.entries.delete(key);
  }

  clear(): void {
    for (const { timer } of this.entries.values()) time.clearTimeout(timer);
    this.entries.clear();
  }
}

/** When a hold ends: an unconfirmed grant at its deadline, any other hold with its last lease. */
export function endOf({ expiresAt, voidAt, others }: StoredHold): number {
  return voidAt ?? Math.max(expiresAt, ...(others?.values() ?? []));
}

/** The owners whose leases are still running, and when each lease ends. */
export function ownersOf({ member, expiresAt, others }: StoredHold): Map<string, number> {
  const owners = [...(member === undefined ? [] : [[member, expiresAt] as const]), ...(others ?? [])];
  return new Map(owners.filter(([, ends]) => ends > leaseNow()));
}

/** Returns the same hold with other owners, or undefined if there are none. */
export function withOwners(
  { token, lastJoined }: StoredHold,
  owners: ReadonlyMap<string, number>,
): StoredHold | undefined {
  const [first, ...others] = owners;
  return first && { member: first[0], token, expiresAt: first[1], others: new Map(others), lastJoined };
}
