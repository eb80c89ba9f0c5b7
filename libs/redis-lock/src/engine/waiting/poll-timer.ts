import { POLL_CAP_MS } from '../../store/lock-store.js';
import { UNREACHABLE } from '../commands/command-timeout.js';
import type { LockRequest } from './request.js';
import { runOutsideContext } from '../../shared/async-context.js';
import { now, type Moment } from '../../shared/clock.js';
import { time } from '../../shared/time.js';

/**
 * How long before a deadline the last question is sent, as a part of the command timeout. It must be early enough to
 * notice if the answer doesn't come.
 */
const LATEST = 1.5 * UNREACHABLE;

/** No last question is due this soon after a reply, as a part of the command timeout; see `lastQuestionFor`. */
const EARLIEST = 0.05 * UNREACHABLE;

/** The callers whose questions a timer repeats. */
export interface PollTimerOwner {
  /** The requests that are waiting now. */
  waitingRequests(): Iterable<LockRequest>;
  /** Whether grants can be delivered. If not, waiting callers come back by themselves. */
  readonly canBeTold: boolean;
  ask(): void;
}

/**
 * Decides when the callers that wait for one key ask the store again because they've heard nothing. There's one timer
 * per key.
 */
export class PollTimer {
  private timer: NodeJS.Timeout | undefined;
  private planning: NodeJS.Timeout | undefined;
  private at = Infinity;
  private askedAt = -Infinity;

  constructor(
    private readonly owner: PollTimerOwner,
    private readonly commandTimeoutMs: number,
  ) {}

  /** The store has told them to wait. After `ms`, that answer is out of date. */
  waits(ms: number): void {
    this.askedAt = time.now();
    // Planning looks at every caller. A busy key comes back sooner, and would pay for that at each turn.
    if (this.at === Infinity) {
      runOutsideContext(() => {
        time.clearTimeout(this.planning);
        this.planning = time.setTimeout(() => this.schedule(), EARLIEST * this.commandTimeoutMs);
      });
    }
    this.by(this.askedAt + ms);
  }

  /** One more caller is waiting. */
  added(request: LockRequest): void {
    if (this.at < Infinity) this.by(this.lastQuestionFor(request, now()));
  }

  stop(): void {
    time.clearTimeout(this.planning);
    time.clearTimeout(this.timer);
    this.at = Infinity;
  }

  private by(at: number): void {
    if (at >= this.at) return;
    time.clearTimeout(this.timer);
    this.at = at;
    runOutsideContext(() => {
      this.timer = time.setTimeout(() => this.wake(), at - time.now());
    });
  }

  /** The next question is scheduled first, whatever becomes of this one and of the caller that asks it. */
  private wake(): void {
    time.clearTimeout(this.planning);
    this.at = Infinity;
    if (!this.owner.canBeTold) return;
    this.askedAt = time.now();
    this.schedule();
    this.owner.ask();
  }

  private schedule(): void {
    let at = this.askedAt + POLL_CAP_MS;
    const moment = now();
    for (const request of this.owner.waitingRequests()) at = Math.min(at, this.lastQuestionFor(request, moment));
    this.by(at);
  }

  /**
   * When to ask for the last time before a caller's deadline, so that it's known by then whether the store is
   * available. Returns Infinity if the newest question is late enough for that, or if there's too little time to tell.
   * It's as late as possible, so that one question serves all callers with similar deadlines.
   */
  private lastQuestionFor(request: LockRequest, at: Moment): number {
    const beforeMs = Math.min(this.commandTimeoutMs, 0.6 * request.limitMs);
    const deadline = at.monotonic + request.remainingAt(at);
    const isKnown = this.askedAt >= deadline - 1.05 * beforeMs;
    if (isKnown || beforeMs < 1.05 * UNREACHABLE * this.commandTimeoutMs) return Infinity;
    return deadline - Math.min(beforeMs, LATEST * this.commandTimeoutMs);
  }
}
