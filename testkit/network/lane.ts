/** One direction of a connection. Forwards chunks in order, immediately or after a delay. */
export class Lane {
  /** @type {{ chunk: Buffer, dueAt: number }[]} */
  #pieces = [];
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  /** @type {NodeJS.Immediate | undefined} */
  #poll;
  /** @type {(() => void)[]} */
  #waiting = [];
  #rules;

  /** @param {{ isHeld(): boolean, isPrecise(): boolean, delayMs(): number, send(chunk: Buffer): void }} rules */
  constructor(rules) {
    this.#rules = rules;
  }

  /**
   * Calls back once everything has been sent or thrown away.
   *
   * @param {() => void} callback
   */
  whenEmpty(callback) {
    this.#waiting.push(callback);
    this.flush();
  }

  /** @param {Buffer} chunk */
  push(chunk) {
    this.#pieces.push({ chunk, dueAt: performance.now() + this.#rules.delayMs() });
    this.flush();
  }

  flush() {
    clearTimeout(this.#timer);
    clearImmediate(this.#poll);
    for (let [first] = this.#pieces; first && !this.#rules.isHeld(); [first] = this.#pieces) {
      const early = first.dueAt - performance.now();
      if (early > 0) {
        if (this.#rules.isPrecise()) this.#poll = setImmediate(() => this.flush());
        else this.#timer = setTimeout(() => this.flush(), Math.ceil(early));
        return;
      }
      this.#pieces.shift();
      this.#rules.send(first.chunk);
    }
    if (this.#pieces.length === 0) for (const callback of this.#waiting.splice(0)) callback();
  }

  close() {
    this.#pieces.length = 0;
    this.flush();
  }
}
