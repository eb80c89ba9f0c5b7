import { runInBackground } from '../../../shared/async-context.js';
import { time } from '../../../shared/time.js';
import { setTimeoutAfterIo } from '../../../shared/timeout.js';

/** This many calls may always be in flight. */
const MIN_LIMIT = 16;

/**
 * Up to this many calls in flight, a delay below two periods counts as network latency, not overload. Raising
 * `MIN_LIMIT` this high instead would keep a slow server overloaded for good.
 */
const DISTANT_CALLS = 256;

/** The least factor by which the limit grows after a period in which no call was overdue. */
const GROWTH = 1.25;

/**
 * Counts the calls in flight on one connection, and sheds load if they arrive faster than the server replies. Otherwise
 * every call would time out behind the others, and the retries alone would keep the server overloaded.
 *
 * There is no limit until calls pile up and are overdue in two periods in a row, which a single stall doesn't cause.
 * Then the limit is half of the replies in one period. It grows while calls are in time, and ends once it turns nothing
 * away.
 */
export class Backlog {
  private sent = 0;
  private replied = 0;
  private limit = Infinity;
  private hasShed = false;
  private wasOverdue = false;
  /** One call that is timed, by its number, and for how many periods it has had no reply. */
  private sample = { call: 0, periods: 0 };
  private timer: NodeJS.Timeout | undefined;

  /**
   * @param timeoutMs how long callers wait for a reply, which is the length of a period.
   * @param usesLateReplies false if an overdue call is wasted whatever delayed it, as in a vote of Redlock.
   */
  constructor(
    private readonly timeoutMs: number,
    private readonly usesLateReplies = true,
  ) {}

  /** How many calls were sent and have no reply yet. */
  get size(): number {
    return this.sent - this.replied;
  }

  /** A lower bound for the age of the oldest call in flight, in ms. */
  get lagMs(): number {
    return this.replied < this.sample.call ? this.sample.periods * this.timeoutMs : 0;
  }

  /** Whether new work may be sent. Don't ask for what renews or ends a lock. */
  admits(): boolean {
    if (this.size < this.limit) return true;
    this.hasShed = true;
    return false;
  }

  onSent(calls: number): void {
    this.sent += calls;
    if (this.timer) return;
    this.wasOverdue = false;
    this.measure();
  }

  /** Call this when replies have arrived, or will never arrive. */
  onReplied(calls: number): void {
    this.replied += calls;
  }

  /** The connection has closed, and its backlog is gone. */
  reset(): void {
    time.clearTimeout(this.timer);
    this.timer = undefined;
    this.limit = Infinity;
  }

  private measure(): void {
    if (this.size <= MIN_LIMIT && this.limit === Infinity) return;
    const { sent, replied } = this;
    if (replied >= this.sample.call) this.sample = { call: sent, periods: 0 };
    const onPeriodEnd = (): void => {
      if (this.timer !== timer) return;
      this.sample.periods++;
      // A server that never replies is a case for the `SilenceWatch`.
      if (this.replied > replied || this.size === 0) this.adjust(this.replied - replied, this.replied < sent);
      this.timer = undefined;
      this.measure();
    };
    const timer = runInBackground(() => setTimeoutAfterIo(onPeriodEnd, this.timeoutMs).unref());
    this.timer = timer;
  }

  private adjust(replied: number, isOverdue: boolean): void {
    const isPilingUp = !this.usesLateReplies || this.size > DISTANT_CALLS || this.lagMs > this.timeoutMs;
    const isSlow = isOverdue && ((this.wasOverdue && isPilingUp) || this.limit < Infinity);
    this.wasOverdue = isOverdue;
    if (isSlow) this.limit = Math.max(MIN_LIMIT, replied / 2);
    else this.limit = this.hasShed ? Math.max(GROWTH * this.limit, replied / 2) : Infinity;
    this.hasShed = false;
  }
}
