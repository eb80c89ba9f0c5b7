import type { ReportRerun } from './recovery-rules.ts';

/** The state of a payment, which must run only once. */
class Payment {
  /** Whether a caller has received the stored result. */
  isStored = false;
  /** Whether the store may have lost the result. */
  mayBeLost = false;
  /** The results that the payment's runs returned. */
  results = new Set<string>();
  /** Set once its work has ended. */
  forgotten: ReportRerun | undefined;
  key: string;

  constructor(key: string) {
    this.key = key;
  }

  done(who: string) {
    const result = `${who}, ${this.results.size}`;
    this.results.add(result);
    return result;
  }
}

/** The callers' payments. A few are open at a time. */
export class Payments {
  #all: Payment[] = [];
  #open = [this.#another()];

  /**
   * Picks a new payment, or one that other callers may be making.
   *
   * @param random from 0 to 1
   */
  next(random: number) {
    if (random < 0.3) this.#open = [this.#another(), ...this.#open.slice(0, 3)];
    return this.#open[Math.floor(random * 1e6) % this.#open.length] as Payment;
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
