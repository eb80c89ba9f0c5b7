import { runInBackground } from '../../../shared/async-context.js';
import { time } from '../../../shared/time.js';

/** A timer that doesn't keep the process alive, and holds its owner weakly unless `keepsOwner` is set. */
export class WakeTimer {
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly onWake: () => void) {}

  get isSet(): boolean {
    return this.timer !== undefined;
  }

  /**
   * Sets the timer, replacing any previous wake time.
   * @param keepsOwner if false, the owner can be garbage-collected while the timer is pending. Deleting a job emits no
   * event, so a task ends by being garbage-collected.
   */
  sleepUntil(wakeAt: number, keepsOwner: boolean): void {
    time.clearTimeout(this.timer);
    const ref = keepsOwner ? { deref: (): WakeTimer => this } : new WeakRef(this);
    this.timer = wakeAt === Infinity ? undefined : WakeTimer.set(ref, Math.max(1, wakeAt - time.wallNow()));
  }

  // oxlint-disable-next-line no-unused-private-class-members -- the rule misses the call through a reference
  private wake(): void {
    this.timer = undefined;
    this.onWake();
  }

  /** Static, so that the callback can't capture `this`. */
  private static set(ref: { deref(): WakeTimer | undefined }, ms: number): NodeJS.Timeout {
    return runInBackground(() => time.setTimeout(() => ref.deref()?.wake(), ms).unref());
  }
}
