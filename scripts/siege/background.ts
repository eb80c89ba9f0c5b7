/** Runs faults in the background. A target must recover from one fault before it gets the next. */
export class Background {
  #running = new Map<unknown, Promise<void>>();

  isHit(target: unknown) {
    return this.#running.has(target);
  }

  /**
   * Returns when the fault has begun.
   *
   * @throws the error of the target's previous fault, if that failed
   */
  async begin(target: unknown, fault: () => Promise<void>) {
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
