/** Runs faults in the background. A target must recover from one fault before it gets the next. */
export class Background {
  /** @type {Map<unknown, Promise<void>>} */
  #running = new Map();

  /** @param {unknown} target */
  isHit(target) {
    return this.#running.has(target);
  }

  /**
   * Returns when the fault has begun.
   *
   * @param {unknown} target
   * @param {() => Promise<void>} fault
   * @throws the error of the target's previous fault, if that failed
   */
  async begin(target, fault) {
    await this.#running.get(target);
    const running = fault().then(() => void this.#running.delete(target));
    running.catch(() => {}); // callers that await `running` still get the error
    this.#running.set(target, running);
  }

  /** Waits until one of the running faults is over. */
  async one() {
    await Promise.race(this.#running.values());
  }

  async all() {
    await Promise.all(this.#running.values());
  }
}
