import { now } from '../../../shared/clock.js';

/**
 * Converts times of this process to the server's clock, in µs. The result is late by one round trip at most. Only the
 * refusal of commands that arrive far too late depends on it.
 */
export class ServerClock {
  private offsetUs: number | undefined;

  /** The server answered `serverTimeUs` to a command that was sent at `sent` (ms of the monotonic clock). */
  sync(serverTimeUs: number, sentAt: number): void {
    this.offsetUs = serverTimeUs - sentAt * 1000;
  }

  /** The server's time `ms` after a moment. Until the server has answered, this machine's wall clock has to do. */
  timeAfter(ms: number, at = now()): number {
    const base = this.offsetUs === undefined ? at.wall * 1000 : at.monotonic * 1000 + this.offsetUs;
    return Math.round(base + ms * 1000);
  }
}
