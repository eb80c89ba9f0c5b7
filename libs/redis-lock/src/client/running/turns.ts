import { time } from '../../shared/time.js';

/** How many callers go on in one iteration of the event loop. */
const PER_ITERATION = 32;

/**
 * Lets many callers go on a few at a time. Thousands of tasks that start at once would block the event loop, and the
 * locks of the whole process would outlast their leases.
 */
export class Turns {
  private readonly batches: { readonly turn: Promise<void>; size: number }[] = [];

  /** Resolves after the timers that are due now, and after the callers before this one. */
  async next(): Promise<void> {
    let last = this.batches.at(-1);
    if (!last || last.size === PER_ITERATION) {
      this.batches.push((last = { turn: this.after(last?.turn), size: 0 }));
    }
    last.size++;
    return last.turn;
  }

  private async after(previous: Promise<void> | undefined): Promise<void> {
    await previous;
    await new Promise((resolve) => time.setImmediate(resolve));
    this.batches.shift();
  }
}
