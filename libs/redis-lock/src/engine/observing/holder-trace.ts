import type { Deadline, Deadlines } from '../../shared/deadlines.js';
import type { LockStore } from '../../store/lock-store.js';

/** How long a lock is held before its trace is written to the store, in ms, so that short locks cost nothing. */
export const STORE_TRACE_AFTER_MS = 50;

/** How long a trace is kept after the release, in ms, for the caller that has just acquired the lock. */
const KEEP_AFTER_RELEASE_MS = 1_000;

/** `<token> <trace>` */
const TEXT = /^(\d+) (.+)$/s;

/** The lease that a holder has in the store. */
export interface TracedLease {
  readonly key: string;
  readonly token: number;
  readonly leaseMs: number;
}

/** Lets callers find the trace of the holder they waited for, in this process and in others. */
export class HolderTraces {
  constructor(
    private readonly store: LockStore,
    private readonly deadlines: Deadlines,
  ) {}

  /** Stores the trace of a holder after a short delay, unless the lock is released before then. */
  start(lease: TracedLease, trace: string): HolderTrace {
    return new HolderTrace(this.store, this.deadlines, lease, trace);
  }

  /**
   * Returns the trace of the last holder of a key. A key stores only one trace. So if a lock has several holders, a
   * waiter links to one at most, and a brief holder can hide a long one.
   * @param since the token of the holder that the caller first found. An earlier holder didn't cause the wait.
   * @param sharedMs how long the caller has waited for a lock with shares. Once that outlasts the traces of released
   * locks, an earlier holder counts too: it has shared the lock with the one that was found.
   */
  async find(key: string, since: number, sharedMs: number): Promise<string | undefined> {
    const text = await this.store.readTrace?.(key).catch(() => undefined);
    const [, token, trace] = TEXT.exec(text ?? '') ?? [];
    return Number(token) >= since || sharedMs > KEEP_AFTER_RELEASE_MS ? trace : undefined;
  }
}

/** The trace of one holder. It stays in the store while the lock is held, and for a second longer. */
export class HolderTrace {
  private readonly due: Deadline;
  private isKept = false;

  constructor(
    private readonly store: LockStore,
    deadlines: Deadlines,
    private readonly lease: TracedLease,
    private readonly trace: string,
  ) {
    this.due = deadlines.schedule(STORE_TRACE_AFTER_MS, () => this.keep(lease.leaseMs));
  }

  /** The lease was renewed, so the trace has to last longer too. */
  onRenewed(): void {
    if (this.isKept) this.keep(this.lease.leaseMs);
  }

  onEnded(): void {
    this.due.cancel();
    if (this.isKept) this.keep(KEEP_AFTER_RELEASE_MS);
  }

  private keep(keepMs: number): void {
    this.isKept = true;
    const { key, token } = this.lease;
    this.store.keepTrace?.({ key, text: `${token} ${this.trace}`, keepMs }).catch(() => undefined);
  }
}
