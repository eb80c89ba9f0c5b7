import type { Deadline } from '../../shared/deadlines.js';

/**
 * Shared by a member's votes in flight. `cancelled`: the member has released the lock since, so they must not restore
 * it.
 */
export interface Cancellation {
  watchers: number;
  cancelled: boolean;
  nextRepair?: Deadline;
}

/** Tells votes that still expect replies that their member has released the lock. */
export class Cancellations {
  private readonly byMember = new Map<string, Cancellation>();

  watch(member: string): Cancellation {
    const known = this.byMember.get(member);
    if (known) {
      known.watchers++;
      return known;
    }
    const cancellation = { watchers: 1, cancelled: false };
    this.byMember.set(member, cancellation);
    return cancellation;
  }

  /** Call this when a vote has received its last reply. */
  unwatch(member: string, cancellation: Cancellation): void {
    if (--cancellation.watchers === 0 && !cancellation.cancelled) this.byMember.delete(member);
  }

  /** Call this when a member releases the lock. */
  cancel(member: string): void {
    const cancellation = this.byMember.get(member);
    if (!cancellation) return;
    cancellation.cancelled = true;
    cancellation.nextRepair?.cancel();
    this.byMember.delete(member);
  }
}
