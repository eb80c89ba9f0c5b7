import { runInBackground } from '../../shared/async-context.js';
import { backoffDelay } from '../../shared/backoff.js';
import { elapsedSince, now, type Moment } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type {
  AcquireReply,
  LockStore,
  ReleaseCommand,
  ReleaseReply,
  Share,
  Successor,
} from '../../store/lock-store.js';
import type { ReleaseOutcome } from '../model/lock-handle.js';
import type { WithCommandTimeout } from './command-timeout.js';
import { ConcurrencyLimit } from './concurrency-limit.js';
import type { ClientSettings } from '../model/settings.js';
import { time } from '../../shared/time.js';

/**
 * How many releases that get no reply are resent, or pause after that, at once. If each retried by itself, those that
 * pile up during an overload would be enough to keep it going. One that was refused or never sent adds to no backlog.
 */
const MAX_RESENDING = 32;

/** A lease that its holder is releasing. */
interface HeldLease {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  readonly share?: Share | undefined;
  readonly leaseMs: number;
  remainingAt(at: Moment): number;
}

/** A waiter that is queued by the same command that releases the lease. It receives the reply, even a late one. */
export interface QueuedSuccessor {
  readonly successor: Successor;
  /** Receives the store's reply; undefined if the release didn't queue the successor. */
  onReply(pendingReply: AcquireReply | undefined): void;
  /** The command has timed out. The reply may still arrive. */
  onTimeout(error: unknown): void;
  /** The command has failed, so no reply will arrive. */
  onFailure(error: unknown): void;
}

/** What the store may still hold for a member, until its lease ends. */
interface Leftover extends Omit<ReleaseCommand, 'successor'> {
  readonly leaseMs: number;
}

/** A write that follows finished work. */
export type WriteKind = 'record' | 'release' | 'hand-off';

/** A command that is resent until the store replies, or `leaseMs` has passed. */
interface Resent {
  readonly key: string;
  readonly leaseMs: number;
  readonly send: () => Promise<Pick<ReleaseReply, 'status'>>;
}

/** The failed first attempt of a write that follows finished work. */
interface FailedWrite {
  readonly kind: WriteKind;
  readonly error: unknown;
  readonly sentAt: Moment;
  /** Whether the lease was still valid when a release was sent. */
  readonly wasRunning?: boolean;
}

/** Releases leases in the store, and resends what ends a lock until the store replies. */
export class Releases {
  private readonly pendingRetries = new Set<Promise<ReleaseOutcome>>();
  private readonly pauses = new Set<() => void>();
  private readonly resending = new ConcurrencyLimit(MAX_RESENDING);
  private stopped = false;

  constructor(
    private readonly deps: {
      readonly store: LockStore;
      readonly settings: ClientSettings;
      readonly withCommandTimeout: WithCommandTimeout;
      readonly lateWrites: { watch(key: string, kind: WriteKind, since: Moment): (error: unknown) => void };
    },
  ) {}

  /**
   * Releases a lease. Takes at most `commandTimeout` and never rejects. Without a reply by then, the outcome is
   * `unknown` and the release is retried in the background.
   * @param getSuccessor returns the caller to queue in the same step.
   * @param onOutcome is called before the successor receives the reply, and returns the outcome to report to the
   * holder.
   * @param sentAt the current time.
   */
  release(
    lease: HeldLease,
    minHoldMs: number,
    getSuccessor: (() => QueuedSuccessor | undefined) | undefined,
    onOutcome: (outcome: ReleaseOutcome) => ReleaseOutcome,
    sentAt = now(),
  ): Promise<ReleaseOutcome> {
    const { key, member, token, share } = lease;
    const wasRunning = lease.remainingAt(sentAt) > 0;
    const successor = getSuccessor?.();
    const { store, settings, withCommandTimeout } = this.deps;
    const pendingReply = store.release({ key, member, token, share, minHoldMs, successor: successor?.successor });
    return withCommandTimeout(key, pendingReply).then(
      (reply) => {
        const outcome = onOutcome(reply.status);
        successor?.onReply(reply.successor);
        return outcome;
      },
      async (error: unknown) => {
        if (successor) forwardLateReply(successor, pendingReply, error);
        const retried = this.retry(this.toRelease({ key, member, token, share, minHoldMs, leaseMs: lease.leaseMs }), {
          kind: 'release',
          error,
          sentAt,
          wasRunning,
        });
        const leftMs = isPermanent(error) ? 0 : settings.commandTimeoutMs - elapsedSince(sentAt);
        return onOutcome(leftMs > 0 ? await withCommandTimeout(key, retried, leftMs).catch(unknown) : 'unknown');
      },
    );
  }

  /**
   * Releases what a member may have left in the store, in the background. If the client closes during `delayMs`, that
   * expires with its lease.
   */
  releaseInBackground(leftover: Leftover, delayMs = 0): void {
    const release = this.toRelease(leftover);
    if (delayMs === 0) void this.retry(release);
    else void runInBackground(async () => this.pause(delayMs).then(async () => this.retry(release)));
  }

  /** Resends another write that has failed at the end of a lock, in the background. */
  resend({ key, leaseMs }: HeldLease, first: FailedWrite, write: () => Promise<unknown>): void {
    void this.retry({ key, leaseMs, send: () => write().then(() => ({ status: 'kept' })) }, first);
  }

  /** Waits for the retries that are in flight, and starts no new ones. */
  async stop(): Promise<void> {
    this.stopped = true;
    for (const end of this.pauses) end();
    await Promise.all(this.pendingRetries);
  }

  private toRelease({ leaseMs, ...command }: Leftover): Resent {
    return { key: command.key, leaseMs, send: () => this.deps.store.release(command) };
  }

  private retry(command: Resent, first?: FailedWrite): Promise<ReleaseOutcome> {
    if (this.stopped) return unknown();
    const task = runInBackground(() => this.retryUntilReply(command, first));
    this.pendingRetries.add(task);
    return task.finally(() => this.pendingRetries.delete(task));
  }

  /**
   * Retries until the store replies or the lease must have expired. A `lost` reply counts as `released` if an earlier
   * attempt, whose reply never arrived, may have released a lease that was still valid.
   *
   * This doesn't use the loop in `retries.ts`: it never rejects, and its delays must neither keep the process alive nor
   * outlast {@link stop}.
   */
  private async retryUntilReply(
    { key, leaseMs, send }: Resent,
    first: FailedWrite | undefined,
  ): Promise<ReleaseOutcome> {
    const { settings, withCommandTimeout, lateWrites } = this.deps;
    const since = first?.sentAt ?? now();
    const onFailure = first && lateWrites.watch(key, first.kind, since);
    let mayHaveReleased = false;
    let isUnanswered = false;
    let failures = 0;
    // A reply counts even after its timeout.
    let lateStatus: ReleaseOutcome | undefined;
    const sendAndNote = async (): Promise<ReleaseOutcome> => (lateStatus = (await send()).status);
    const backOff = async (failure: unknown): Promise<'unknown' | undefined> => {
      if (!first && isPermanent(failure)) return 'unknown';
      if (!this.stopped) onFailure?.(failure);
      isUnanswered = !(failure instanceof LockUnavailableError) || failure.mayHaveRun;
      mayHaveReleased ||= isUnanswered;
      // The holder waits for the outcome until `commandTimeout` has passed, so retry before then.
      const leftMs = settings.commandTimeoutMs - elapsedSince(since);
      const pauseMs = backoffDelay(failures++, settings.backoff);
      await this.pause(leftMs > 0 ? Math.min(leftMs, pauseMs) : pauseMs);
      return undefined;
    };
    const attempt = async (): Promise<ReleaseOutcome | undefined> => {
      if (this.stopped || elapsedSince(since) >= leaseMs + settings.commandTimeoutMs) return 'unknown';
      try {
        const status = lateStatus ?? (await withCommandTimeout(key, sendAndNote()));
        return status === 'lost' && mayHaveReleased && first?.wasRunning ? 'released' : status;
      } catch (error) {
        return backOff(error);
      }
    };
    let outcome = (first && (await backOff(first.error))) ?? (await attempt());
    while (!outcome) outcome = await (isUnanswered ? this.resending.run(attempt) : attempt());
    return outcome;
  }

  /** Waits for `ms`, or until {@link stop} is called. */
  private pause(ms: number): Promise<void> {
    if (this.stopped) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        time.clearTimeout(timer);
        this.pauses.delete(end);
        resolve();
      };
      const timer = time.setTimeout(end, ms).unref();
      this.pauses.add(end);
    });
  }
}

/** Reports a failed or timed-out release to the successor, and forwards the reply if it still arrives. */
function forwardLateReply(next: QueuedSuccessor, pendingReply: Promise<ReleaseReply>, error: unknown): void {
  pendingReply.then(
    ({ successor }) => next.onReply(successor),
    (failure: unknown) => next.onFailure(failure),
  );
  next.onTimeout(error);
}

function isPermanent(error: unknown): boolean {
  return error instanceof LockUnavailableError && !error.retryable;
}

async function unknown(): Promise<'unknown'> {
  return 'unknown';
}
