/** One direction of a connection. Forwards chunks in order, immediately or after a delay. */
export class Lane {
  #pieces: { chunk: Buffer; dueAt: number }[] = [];
  #timer: NodeJS.Timeout | undefined;
  #poll: NodeJS.Immediate | undefined;
  #waiting: (() => void)[] = [];
  #rules;

  constructor(rules: { isHeld(): boolean; isPrecise(): boolean; delayMs(): number; send(chunk: Buffer): void }) {
    this.#rules = rules;
  }

  /** Calls back once everything has been sent or thrown away. */
  whenEmpty(callback: () => void) {
    this.#waiting.push(callback);
    this.flush();
  }

  push(chunk: Buffer) {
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
