import { time } from '../../../shared/time.js';
import { FailoverPause } from '../../store-errors.js';

/** How long a promotion may keep us from the old master, in ms. The Sentinel that leads it notices it within 1.2 s. */
const PROMOTION_MS = 2_500;

/** How long connecting again may still count as part of the pause, in ms. */
const RECONNECT_MS = 1_000;

/** After this many promotions in a row have failed, we pause only once in `everyMs`: the master seems to be healthy. */
const IN_VAIN = { times: 2, everyMs: 60_000 };

/**
 * Keeps a connection from the old master while its replica is being promoted. In a planned failover that master goes on
 * accepting writes, and they are all lost.
 */
export class PromotionPause {
  /** Resolves when the pause is over. Undefined if there is none. */
  ended: Promise<void> | undefined;
  private resume: (() => void) | undefined;
  private startedAt = -Infinity;
  private timesSinceFailover = 0;

  /** Set while a missing connection is the pause's doing. */
  get reason(): FailoverPause | undefined {
    return time.now() - this.startedAt < PROMOTION_MS + RECONNECT_MS ? new FailoverPause() : undefined;
  }

  /**
   * Returns whether a pause has started.
   * @param isLate whether the promotion began before we listened. It can be stuck for minutes, and every new listener
   * reports it again.
   */
  start(isLate: boolean): boolean {
    const isInVain = this.timesSinceFailover >= IN_VAIN.times && time.now() - this.startedAt < IN_VAIN.everyMs;
    if (this.ended || isInVain || (isLate && this.timesSinceFailover > 0)) return false;
    this.timesSinceFailover++;
    this.startedAt = time.now();
    const timer = time.setTimeout(() => this.end(), PROMOTION_MS);
    this.ended = new Promise((resolve) => {
      this.resume = () => {
        time.clearTimeout(timer);
        resolve();
      };
    });
    return true;
  }

  onFailover(): void {
    this.timesSinceFailover = 0;
    this.end();
  }

  end(): void {
    this.resume?.();
    this.ended = this.resume = undefined;
  }
}
