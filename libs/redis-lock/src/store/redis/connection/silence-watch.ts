import type { Redis } from 'ioredis';
import { runInBackground } from '../../../shared/async-context.js';
import { setTimeoutAfterIo } from '../../../shared/timeout.js';
import { time } from '../../../shared/time.js';
import type { RedisSocket } from './redis-socket.js';

/**
 * Destroys a connection that has pending replies but receives nothing for too long, because the peer has vanished
 * without closing it. Unlike the `socketTimeout` of ioredis, this counts data that arrived while the event loop was
 * blocked. The last reply doesn't clear the timer, which doesn't keep the process alive and ends by itself.
 */
export class SilenceWatch {
  private pendingReplies = 0;
  /** Since when at least one reply has been pending, in ms of the monotonic clock. */
  private since = 0;
  /** How many bytes had arrived by then, or by the last check. */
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

  /** Call this when a reply has arrived, or will never arrive. */
  onReply(): void {
    if (this.pendingReplies > 0) this.pendingReplies--;
  }

  private startTimer(ms: number): void {
    const stream = this.socket();
    if (!stream) return;
    this.bytesRead = stream.bytesRead;
    runInBackground(() => {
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
