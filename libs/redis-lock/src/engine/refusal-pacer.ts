import { time } from '../shared/time.js';

/** How many refusals one turn of the event loop can answer at once. Large, so that an ordinary burst or test never waits. */
const LIMIT = 2_000;

/** The count at which the pacer starts to watch for the end of the turn. Single refusals don't pay for that. */
const WATCH_FROM = LIMIT / 2;

/** How many a turn answers at once if the last one was over the limit. With none, a batch would need a turn per item. */
const REDUCED_LIMIT = 100;

/**
 * Keeps a caller that retries without a pause from blocking the event loop. If a refusal needs no I/O, such a loop would
 * never leave the microtask queue: no holder could finish, no lease be renewed and no connection come back.
 */
export class RefusalPacer {
  private count = 0;
  /** The refusals that needed no I/O, and went to a larger operation. */
  private readonly unpaced = new WeakSet<Error>();

  /**
   * Like `Promise.reject`, for a refusal that needed no I/O.
   * @param isPartOfOperation whether it goes to a larger operation, such as a list of keys. That gets it at once, so that
   * it can queue or clean up, and calls {@link rethrow} if it fails.
   */
  reject(error: Error, isPartOfOperation = false): Promise<never> {
    if (!isPartOfOperation) return this.pace()?.then(() => Promise.reject(error)) ?? Promise.reject(error);
    // Each key of a list counts, or a loop would block for longer with every key.
    this.countRefusal();
    this.unpaced.add(error);
    return Promise.reject(error);
  }

  /** Rejects with the error of a larger operation. Paces it only if it's a refusal that needed no I/O. */
  async rethrow(error: unknown): Promise<never> {
    if (this.unpaced.has(error as Error)) await this.pace();
    throw error;
  }

  /** Counts a refusal that needed no I/O. Over the limit, returns the end of the turn, which its caller must wait for. */
  pace(): Promise<void> | undefined {
    this.countRefusal();
    // A shared promise would give every caller the first one's context, in libraries that follow `triggerAsyncId`.
    return this.count > LIMIT ? time.endOfTurn() : undefined;
  }

  private countRefusal(): void {
    if (++this.count === WATCH_FROM) void this.watchTurns();
  }

  /** Resets the count after each turn, until one has stayed within its limit. */
  private async watchTurns(): Promise<void> {
    do {
      await time.endOfTurn();
      this.count = this.count > LIMIT ? LIMIT - REDUCED_LIMIT : 0;
    } while (this.count > 0);
  }
}
