import { now } from '../../../shared/clock.js';

/**
 * Converts times of this process to the server's clock, in µs. The result is late by one round trip at most. The
 * deadline by which a server refuses very late commands depends on it, and so do Redlock's tokens.
 */
export class ServerClock {
  private offsetUs: number | undefined;

  /** Records that a command sent at `sentAt` (ms of the monotonic clock) returned `serverTimeUs`. */
  sync(serverTimeUs: number, sentAt: number): void {
    this.offsetUs = serverTimeUs - sentAt * 1000;
  }

  /**
   * The server's time `ms` after a moment. Until the first {@link sync}, this machine's wall clock stands in for it.
   */
  timeAfter(ms: number, at = now()): number {
    const base = this.offsetUs === undefined ? at.wall * 1000 : at.monotonic * 1000 + this.offsetUs;
    return Math.round(base + ms * 1000);
  }
}
