import { runOutsideContext } from '../../shared/async-context.js';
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
import type { ClientSettings } from '../model/settings.js';
import { time } from '../../shared/time.js';

/** A lease that its holder is releasing. */
interface HeldLease {
  readonly key: string;
  readonly member: string;
  readonly token: number;
  readonly share?: Share | undefined;
  readonly leaseMs: number;
  remainingAt(at: Moment): number;
}

/** A caller that is queued in the same step that releases the lease. It hears the answer, however late. */
export interface QueuedSuccessor {
  readonly successor: Successor;
  /** The store's answer; undefined if the release queued nobody. */
  onReply(reply: AcquireReply | undefined): void;
  /** The answer is overdue, but may still come. */
  onTimeout(error: unknown): void;
  /** The command failed, so there won't be an answer. */
  onFailure(error: unknown): void;
}

/** What the store may still hold for a member, until its lease ends. */
interface Leftover extends Omit<ReleaseCommand, 'successor'> {
  readonly leaseMs: number;
}

/** The first attempt of a release, which came to nothing. */
interface FailedRelease {
  readonly error: unknown;
  readonly sentAt: Moment;
  /** Whether the lease was still running then. */
  readonly wasRunning: boolean;
}

/** Releases leases in the store, and retries until it answers. */
export class Releases {
  private readonly pendingRetries = new Set<Promise<ReleaseOutcome>>();
  private readonly pauses = new Set<() => void>();
  private stopped = false;

  constructor(
    private readonly deps: {
      readonly store: LockStore;
      readonly settings: ClientSettings;
      readonly inTime: WithCommandTimeout;
    },
  ) {}

  /**
   * Releases a lease. Takes at most `commandTimeout` and never rejects. Without an answer by then, the outcome is
   * `unknown` and the release is retried in the background.
   * @param getSuccessor returns the caller to queue in the same step.
   * @param onOutcome hears the outcome before the successor hears the answer, and returns what it means to the holder.
   * @param sentAt the time now.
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
    const { store, settings, inTime } = this.deps;
    const reply = store.release({ key, member, token, share, minHoldMs, successor: successor?.successor });
    return inTime(key, reply).then(
      (answer) => {
        const outcome = onOutcome(answer.status);
        successor?.onReply(answer.successor);
        return outcome;
      },
      async (error: unknown) => {
        if (successor) forwardLateReply(successor, reply, error);
        const retried = this.retry(
          { key, member, token, share, minHoldMs, leaseMs: lease.leaseMs },
          { error, sentAt, wasRunning },
        );
        const leftMs = settings.commandTimeoutMs - elapsedSince(sentAt);
        return onOutcome(leftMs > 0 ? await inTime(key, retried, leftMs).catch(unknown) : 'unknown');
      },
    );
  }

  /** Releases what an abandoned acquire may have left in the store, in the background. */
  releaseInBackground(leftover: Leftover): void {
    void this.retry(leftover);
  }

  /** Waits for the attempts that are under way, and starts no more. */
  async stop(): Promise<void> {
    this.stopped = true;
    for (const end of this.pauses) end();
    await Promise.all(this.pendingRetries);
  }

  private retry(leftover: Leftover, first?: FailedRelease): Promise<ReleaseOutcome> {
    if (this.stopped) return unknown();
    const task = runOutsideContext(() => this.retryUntilReply(leftover, first));
    this.pendingRetries.add(task);
    return task.finally(() => this.pendingRetries.delete(task));
  }

  /**
   * Retries until the store answers or the lease must have ended. *Lost* counts as released if an earlier attempt,
   * whose answer never came, may have freed a lease that was still running.
   */
  private async retryUntilReply(
    { leaseMs, ...command }: Leftover,
    first: FailedRelease | undefined,
  ): Promise<ReleaseOutcome> {
    const { store, settings, inTime } = this.deps;
    const since = first?.sentAt ?? now();
    let failure = first?.error;
    let mayHaveReleased = false;
    for (let attempt = 0; elapsedSince(since) < leaseMs + settings.commandTimeoutMs; attempt++) {
      if (failure !== undefined) {
        if (failure instanceof LockUnavailableError && !failure.retryable) return 'unknown';
        mayHaveReleased ||= !(failure instanceof LockUnavailableError) || failure.mayHaveRun;
        // Somebody still waits for the outcome until `commandTimeout` is over.
        const leftMs = settings.commandTimeoutMs - elapsedSince(since);
        const pauseMs = backoffDelay(attempt, settings.backoff);
        await this.pause(leftMs > 0 ? Math.min(leftMs, pauseMs) : pauseMs);
        if (this.stopped) return 'unknown';
      }
      try {
        const { status } = await inTime(command.key, store.release(command));
        return status === 'lost' && mayHaveReleased && first?.wasRunning ? 'released' : status;
      } catch (error) {
        failure = error;
      }
    }
    return 'unknown';
  }

  /** Ends early when everything stops. */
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

/** The successor hears the answer, however late. */
function forwardLateReply(next: QueuedSuccessor, reply: Promise<ReleaseReply>, error: unknown): void {
  reply.then(
    ({ successor }) => next.onReply(successor),
    (failure: unknown) => next.onFailure(failure),
  );
  next.onTimeout(error);
}

async function unknown(): Promise<'unknown'> {
  return 'unknown';
}
