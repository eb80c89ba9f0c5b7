import { setImmediate as turn } from 'node:timers/promises';
import { waitFor } from '../../support/time/wait-for.js';

/** Counts how many callers are inside a section at the same time. */
export class Overlap {
  now = 0;
  most = 0;
  runs = 0;
  /** Callers stay inside until this many have entered. With 1, they don't wait. */
  untilAtOnce = 1;

  /** Delays the work by several turns of the event loop, so that every caller that can enter does. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.runs++;
    this.most = Math.max(this.most, ++this.now);
    try {
      if (this.untilAtOnce > 1) await waitFor(() => this.most >= this.untilAtOnce);
      for (let turns = 0; turns < 20; turns++) await turn();
      return await work();
    } finally {
      this.now--;
    }
  }
}
