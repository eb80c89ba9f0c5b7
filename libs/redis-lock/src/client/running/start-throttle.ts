import { time } from '../../shared/time.js';

/** How many callers proceed in one iteration of the event loop. */
const PER_ITERATION = 32;

/**
 * Lets callers proceed a few at a time. Thousands of tasks that start at once would block the event loop, and leases
 * would expire throughout the process.
 */
export class StartThrottle {
  /** The callers of this iteration and of the following ones. */
  private readonly batches: (() => void)[][] = [];

  /** Resolves at once for the first few callers. */
  async wait(): Promise<void> {
    const { batches } = this;
    if (batches.length === 0) time.setImmediate(() => this.advance());
    let batch = batches.at(-1);
    if (!batch || batch.length === PER_ITERATION) batches.push((batch = []));
    return new Promise((resolve) => {
      batch.push(resolve);
      if (batches.length === 1) resolve();
    });
  }

  private advance(): void {
    this.batches.shift();
    const [batch] = this.batches;
    if (!batch) return;
    for (const resolve of batch) resolve();
    time.setImmediate(() => this.advance());
  }
}
