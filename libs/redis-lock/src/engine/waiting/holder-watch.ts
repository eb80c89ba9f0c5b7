import { elapsedUntil, now, type Moment } from '../../shared/clock.js';
import { describeStoppedHolder, type LockHolder, type TimeoutCause } from '../../shared/holder-messages.js';
import { clientOf, HANDED_OFF_HOLDER } from '../../store/layout.js';
import { NORMAL_LATENCY_MS } from '../commands/command-timeout.js';
import { renewalIntervalMs, type LockSettings } from '../model/settings.js';

/** How long a lease must have been seen to run down before its holder is suspected, in ms. */
const MIN_SILENCE_MS = 1_000;

/**
 * Follows one holder's lease through the store's replies, to tell a caller that times out whether the holder has stopped
 * renewing it. The store doesn't know the holder's options, so the caller's stand in for them.
 */
export class HolderWatch {
  private last: LockHolder;
  private lastAt: Moment;
  /** The most that a reply has shown of the lease, in ms. */
  private longestMs: number;

  constructor(
    private readonly first: LockHolder,
    private readonly firstAt = now(),
  ) {
    this.last = first;
    this.lastAt = firstAt;
    this.longestMs = first.remainingMs;
  }

  /** Records a reply. Returns the watch of the holder that it names: this one, or a new one. */
  follow(reply: LockHolder): HolderWatch {
    if (reply.holder !== this.first.holder) return new HolderWatch(reply);
    this.last = reply;
    this.lastAt = now();
    this.longestMs = Math.max(this.longestMs, reply.remainingMs);
    return this;
  }

  /** @param holder the holder that the error names. @param instance the name of the caller's own client. */
  explainTimeout({ holder }: LockHolder, settings: LockSettings, instance: string): TimeoutCause | undefined {
    if (holder !== this.last.holder || holder === HANDED_OFF_HOLDER || clientOf(holder) === instance) return undefined;
    if (!this.hasMissedRenewal(settings)) return undefined;
    const leftMs = this.last.remainingMs - elapsedUntil(now(), this.lastAt);
    return describeStoppedHolder(leftMs, settings.share !== undefined);
  }

  private hasMissedRenewal(settings: LockSettings): boolean {
    const { heldSince, remainingMs } = this.last;
    // Nobody renews a cooldown, or a key without an expiry.
    if (heldSince === undefined || remainingMs < 0) return false;
    const atMostMs = remainingMs + NORMAL_LATENCY_MS;
    if (atMostMs > settings.ttlMs - renewalIntervalMs(settings)) return false;
    // Whatever its options, a holder that renews does so before half of its lease is gone.
    if (atMostMs < this.longestMs / 2) return true;
    // Otherwise, the holder may just have a shorter `ttl`. A renewal shows that, and so does a hold that ends too soon.
    const seenMs = elapsedUntil(this.lastAt, this.firstAt);
    const wasRenewed = remainingMs > this.first.remainingMs - seenMs + NORMAL_LATENCY_MS;
    return seenMs >= MIN_SILENCE_MS && !wasRenewed && this.lastAt.wall + atMostMs - heldSince >= settings.ttlMs;
  }
}
