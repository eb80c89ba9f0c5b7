/** The state of a payment, which must run only once. */
class Payment {
  /** Whether a caller has received the stored result. */
  isStored = false;
  /** Whether the store may have lost the result. */
  mayBeLost = false;
  /** The results that the payment's runs returned. @type {Set<string>} */
  results = new Set();
  /** Set once its work has ended. @type {import('./recovery-rules.ts').ReportRerun | undefined} */
  forgotten;

  /** @param {string} key */
  constructor(key) {
    this.key = key;
  }

  /** @param {string} who */
  done(who) {
    const result = `${who}, ${this.results.size}`;
    this.results.add(result);
    return result;
  }
}

/** The callers' payments. A few are open at a time. */
export class Payments {
  /** @type {Payment[]} */
  #all = [];
  #open = [this.#another()];

  /** Picks a new payment, or one that other callers may be making. @param {number} random from 0 to 1 */
  next(random) {
    if (random < 0.3) this.#open = [this.#another(), ...this.#open.slice(0, 3)];
    return /** @type {Payment} */ (this.#open[Math.floor(random * 1e6) % this.#open.length]);
  }

  allowLoss() {
    for (const payment of this.#all) payment.mayBeLost = true;
    this.#open = [this.#another()];
  }

  #another() {
    const payment = new Payment(`payment ${this.#all.length + 1}`);
    this.#all.push(payment);
    return payment;
  }
}
