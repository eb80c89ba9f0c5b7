import { POLL_CAP_MS } from '../../store/lock-store.js';
import { UNREACHABLE_FRACTION } from '../commands/command-timeout.js';
import type { LockRequest } from './request.js';
import { runOutsideContext } from '../../shared/async-context.js';
import { now, type Moment } from '../../shared/clock.js';
import { time } from '../../shared/time.js';

/**
 * How long before a deadline the last question is sent, as a part of the command timeout. It must be early enough to
 * notice if the answer doesn't come.
 */
const LATEST = 1.5 * UNREACHABLE_FRACTION;

/** No last question is due this soon after a reply, as a part of the command timeout; see `lastQuestionFor`. */
const EARLIEST = 0.05 * UNREACHABLE_FRACTION;

/** The callers whose questions a timer repeats. */
export interface PollTimerOwner {
  /** The requests that are waiting now. */
  waitingRequests(): Iterable<LockRequest>;
  /** Whether grants can be delivered. If not, waiting callers come back by themselves. */
  readonly canReceiveGrants: boolean;
  poll(): void;
}

/**
 * Decides when the callers that wait for one key ask the store again because they've heard nothing. There's one timer
 * per key.
 */
export class PollTimer {
  private timer: NodeJS.Timeout | undefined;
  private scheduleTimer: NodeJS.Timeout | undefined;
  private wakeAt = Infinity;
  private polledAt = -Infinity;

  constructor(
    private readonly owner: PollTimerOwner,
    private readonly commandTimeoutMs: number,
  ) {}

  /** The store has told them to wait. After `ms`, that answer is out of date. */
  onQueued(ms: number): void {
    this.polledAt = time.now();
    // Planning looks at every caller. A busy key comes back sooner, and would pay for that at each turn.
    if (this.wakeAt === Infinity) {
      runOutsideContext(() => {
        time.clearTimeout(this.scheduleTimer);
        this.scheduleTimer = time.setTimeout(() => this.schedule(), EARLIEST * this.commandTimeoutMs);
      });
    }
    this.wakeBy(this.polledAt + ms);
  }

  /** One more caller is waiting. */
  onRequestAdded(request: LockRequest): void {
    if (this.wakeAt < Infinity) this.wakeBy(this.lastPollFor(request, now()));
  }

  stop(): void {
    time.clearTimeout(this.scheduleTimer);
    time.clearTimeout(this.timer);
    this.wakeAt = Infinity;
  }

  private wakeBy(at: number): void {
    if (at >= this.wakeAt) return;
    time.clearTimeout(this.timer);
    this.wakeAt = at;
    runOutsideContext(() => {
      this.timer = time.setTimeout(() => this.wake(), at - time.now());
    });
  }

  /** The next question is scheduled first, whatever becomes of this one and of the caller that asks it. */
  private wake(): void {
    time.clearTimeout(this.scheduleTimer);
    this.wakeAt = Infinity;
    if (!this.owner.canReceiveGrants) return;
    this.polledAt = time.now();
    this.schedule();
    this.owner.poll();
  }

  private schedule(): void {
    let at = this.polledAt + POLL_CAP_MS;
    const moment = now();
    for (const request of this.owner.waitingRequests()) at = Math.min(at, this.lastPollFor(request, moment));
    this.wakeBy(at);
  }

  /**
   * When to ask for the last time before a caller's deadline, so that it's known by then whether the store is
   * available. Returns Infinity if the newest question is late enough for that, or if there's too little time to tell.
   * It's as late as possible, so that one question serves all callers with similar deadlines.
   */
  private lastPollFor(request: LockRequest, at: Moment): number {
    const beforeMs = Math.min(this.commandTimeoutMs, 0.6 * request.limitMs);
    const deadline = at.monotonic + request.remainingAt(at);
    const isKnown = this.polledAt >= deadline - 1.05 * beforeMs;
    if (isKnown || beforeMs < 1.05 * UNREACHABLE_FRACTION * this.commandTimeoutMs) return Infinity;
    return deadline - Math.min(beforeMs, LATEST * this.commandTimeoutMs);
  }
}
