import type { Redis } from 'ioredis';
import { runOutsideContext } from '../../../shared/async-context.js';
import { setTimeoutAfterIo } from '../../../shared/timeout.js';
import { time } from '../../../shared/time.js';
import type { RedisSocket } from './redis-socket.js';

/**
 * Ends a connection that owes us answers but stays silent for too long: the other end is gone, and nobody told us. Data
 * that arrived while the event loop was blocked counts, which the timer of ioredis doesn't see. The last answer doesn't
 * clear our timer: it doesn't keep the process alive, and ends by itself.
 */
export class SilenceWatch {
  private pendingReplies = 0;
  /** Since when at least one answer has been due, in ms of the monotonic clock. */
  private since = 0;
  /** How many bytes had arrived by then, or by the last look. */
  private bytesRead = 0;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    redis: Redis,
    private readonly socket: () => RedisSocket | undefined,
    private readonly limitMs: number,
  ) {
    redis.on('close', () => this.reset());
  }

  get pending(): number {
    return this.pendingReplies;
  }

  /** Call this for each command that is sent. */
  onSent(): void {
    if (this.pendingReplies++ === 0) {
      this.since = time.now();
      this.bytesRead = this.socket()?.bytesRead ?? 0;
    }
    if (!this.timer) this.startTimer(this.limitMs);
  }

  /** Call this when an answer has arrived, or will never come. */
  onReply(): void {
    if (this.pendingReplies > 0) this.pendingReplies--;
  }

  private startTimer(ms: number): void {
    const stream = this.socket();
    if (!stream) return;
    this.bytesRead = stream.bytesRead;
    runOutsideContext(() => {
      this.timer = setTimeoutAfterIo(() => {
        this.timer = undefined;
        if (this.pendingReplies === 0 || this.socket() !== stream) return;
        const left = this.limitMs - (time.now() - this.since);
        if (stream.bytesRead > this.bytesRead) this.startTimer(this.limitMs);
        else if (left > 0) this.startTimer(left);
        else stream.destroy(new Error(`No response for ${this.limitMs} ms`));
      }, ms).unref();
    });
  }

  private reset(): void {
    this.pendingReplies = 0;
    time.clearTimeout(this.timer);
    this.timer = undefined;
  }
}
