import { elapsedSince, elapsedUntil, now, type Moment } from '../../shared/clock.js';
import type { Deadline, Deadlines } from '../../shared/deadlines.js';
import type { Link } from '../../shared/linked-list.js';
import {
  LockAbortedError,
  type LockBusyError,
  type LockError,
  type LockUnavailableError,
} from '../../shared/lock.errors.js';
import { onAbort } from '../../shared/on-abort.js';
import type { HeldReply } from '../../store/lock-store.js';
import type { ObservedRequest } from '../observing/monitor.js';
import type { AcquireReport } from '../observing/reports.js';
import type { Hold, Lease } from '../holding/hold.js';
import type { KeyName } from '../model/key-name.js';
import type { LockSettings } from '../model/settings.js';
import type { Contender } from './contender.js';

/** What a caller is waiting for right now. */
export interface Waiting {
  /** The deadline has passed, the signal has aborted, or the client is shutting down. */
  onStop(error: LockError): void;
  /** The error for a caller whose deadline has passed. It depends on what the caller is waiting for. */
  createTimeoutError(waitedMs: number): LockError;
}

/** How the queue of a key answers a request. */
export interface RequestOutcome {
  /** The caller has the lock as of now, which is `at`, under this fencing token. */
  onGranted(lease: Lease, fencingToken: number, at: Moment): void;
  /** The lock is held and the caller asked only once, the store can't be asked, or somebody removed it. */
  onRefused(reason: HeldReply | LockUnavailableError | LockBusyError): void;
}

/**
 * One caller that wants a lock. It waits until its deadline, until its AbortSignal aborts, or until somebody stops it.
 * Everything it waits for goes through {@link race} or is its {@link waiting}, one at a time. Dispose of it when the
 * wait is over.
 */
export class LockRequest {
  /** Its place among all requests of the client. */
  registration: Link<LockRequest> | undefined;
  /** The error that ended it. */
  stopError: LockError | undefined;
  /** Whether it ended only so that its caller asks again. */
  isRestarted = false;
  /** Set it only while the request isn't over. */
  waiting: Waiting | undefined;
  /** Hears the answer of the key's queue. */
  outcome: RequestOutcome | undefined;
  /** Its place in that queue. A request with its own contender has none. */
  place: Link<LockRequest> | undefined;
  /** The contender that stands for it alone, if it's fair or asks for permits only once. */
  contender: Contender | undefined;
  /** Who has the lock, or comes first, if it has to wait. */
  waitsFor: ObservedRequest['waitsFor'];
  /** Undefined if nobody wants to hear about it. */
  report: AcquireReport | undefined;
  /**
   * How long it's willing to wait, in ms. `Infinity` means no deadline: a single attempt has the time limit of its
   * command.
   */
  readonly limitMs: number;
  readonly started = now();
  private readonly deadline: Deadline | undefined;
  private readonly removeAbortListener: (() => void) | undefined;

  /**
   * @param enclosingHolds returns the locks of this client that the caller is inside of; undefined if there are none. On
   * shutdown, a request inside a lock may still finish.
   * @param quiet emits no event if the request fails, because it's part of something else.
   */
  constructor(
    readonly key: KeyName,
    readonly settings: LockSettings,
    deadlines: Deadlines,
    readonly enclosingHolds?: () => readonly Hold[],
    readonly quiet = false,
  ) {
    const { signal, waitMs } = settings;
    this.limitMs = waitMs || Infinity;
    const abort = (): void => this.stop(new LockAbortedError(key.text, signal?.reason));
    if (signal?.aborted) abort();
    else if (signal) this.removeAbortListener = onAbort(signal, abort);
    if (this.limitMs !== Infinity) {
      this.deadline = deadlines.schedule(this.limitMs, () => this.onDeadline(), this.started.monotonic);
    }
  }

  /** Whether it's waiting for itself: the caller is inside this very lock, and may not re-enter it. */
  get isHeldByCaller(): boolean {
    const isSameKey = (hold: Hold): boolean => hold.key.text === this.key.text;
    return !this.settings.reentrant && (this.enclosingHolds?.().some(isSameKey) ?? false);
  }

  get elapsedMs(): number {
    return elapsedSince(this.started);
  }

  get remainingMs(): number {
    return this.limitMs - this.elapsedMs;
  }

  /** How much longer it will wait at a moment, in ms. */
  remainingAt(at: Moment): number {
    return this.limitMs - elapsedUntil(at, this.started);
  }

  /**
   * The lock isn't available at once. Calling it again has no effect.
   * @param holder the member that has the lock, and its token; nothing if nobody knows.
   */
  markWaiting(holder?: string, token = 0): void {
    if (this.waitsFor) return;
    this.waitsFor = { holder };
    this.deadline?.keepAlive();
    this.report?.onWaiting(token);
  }

  /** Ends the wait with this error. */
  stop(error: LockError): void {
    this.stopError ??= error;
    this.waiting?.onStop(this.stopError);
  }

  restart(): void {
    this.isRestarted ||= !this.stopError;
    this.stop(new LockAbortedError(this.key.text, undefined));
  }

  throwIfStopped(): void {
    if (this.stopError) throw this.stopError;
  }

  /** Settles like the promise, or rejects with the error that ends the request first. */
  async race<T>(promise: Promise<T>, createTimeoutError: Waiting['createTimeoutError']): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      promise.then(resolve, reject);
      if (this.stopError) reject(this.stopError);
      else this.waiting = { onStop: reject, createTimeoutError };
    }).finally(() => (this.waiting = undefined));
  }

  dispose(): void {
    this.waiting = undefined;
    this.deadline?.cancel();
    this.removeAbortListener?.();
  }

  private onDeadline(): void {
    if (this.waiting) this.stop(this.waiting.createTimeoutError(this.elapsedMs));
  }
}
