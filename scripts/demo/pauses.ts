/** Users arrive all the time, so this long without an order is a pause. A busy machine causes shorter ones. */
const pauseMs = 2_000;

/** Tells when a burst's sales pause and resume, as its users experience it. */
export class Pauses {
  #tell;
  #lastOrderAt = performance.now();
  #timer;
  #state: 'selling' | 'paused' | 'over' = 'selling';
  #pausedMs = 0;

  /** @param tell adds a line to "What happened" */
  constructor(tell: (message: string) => void) {
    this.#tell = tell;
    this.#timer = this.#expectOrder();
  }

  onOrder() {
    if (this.#state === 'over') return;
    if (this.#state === 'paused') this.#tell(`Sales have resumed after ${seconds(this.#addPause())}`);
    this.#state = 'selling';
    this.#lastOrderAt = performance.now();
    clearTimeout(this.#timer);
    this.#timer = this.#expectOrder();
  }

  /**
   * Call it once no more orders are to be expected, because the voucher is sold out or the last user has arrived.
   *
   * @returns how long sales paused in total, if they did
   */
  end() {
    if (this.#state === 'paused') this.#addPause();
    this.#state = 'over';
    clearTimeout(this.#timer);
    return this.#pausedMs > 0 ? seconds(this.#pausedMs) : undefined;
  }

  #expectOrder() {
    return setTimeout(() => {
      this.#state = 'paused';
      this.#tell(`Sales have paused: no user has got a voucher for ${seconds(pauseMs)}`);
    }, pauseMs);
  }

  /** @returns the length of the pause that is ending, in ms */
  #addPause() {
    const ms = performance.now() - this.#lastOrderAt;
    this.#pausedMs += ms;
    return ms;
  }
}

const seconds = (ms: number) => `${Math.round(ms / 1_000)} s`;
