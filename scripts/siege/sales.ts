/**
 * @typedef {object} Sale
 * @property {number} voucherId
 * @property {number} stock
 * @property {number} openedAt from `performance.now()`
 * @property {boolean} isMixed whether some users take the locked route
 * @property {number} users how many users have yet to arrive
 */

/** How many vouchers are on sale at the same time. */
const PLACES = 3;

/** Keeps several vouchers on sale. A sold-out voucher tests nothing, so each is replaced after its last user. */
export class Sales {
  /** All sales opened so far. @type {Sale[]} */
  all = [];
  #opened = 0;
  /** @type {Promise<Sale>[]} */
  #places;
  #newVoucher;
  #random;
  #mixed;

  /**
   * @param {(stock: number) => Promise<number>} newVoucher
   * @param {() => number} random
   * @param {boolean} mixed if true, every second sale is mixed; if false, none is
   */
  constructor(newVoucher, random, mixed) {
    this.#newVoucher = newVoucher;
    this.#random = random;
    this.#mixed = mixed;
    this.#places = Array.from({ length: PLACES }, () => this.#open());
  }

  /**
   * Picks the sale for the next user.
   *
   * @param {number} user
   */
  async next(user) {
    const place = user % this.#places.length;
    for (;;) {
      const opened = this.#places[place];
      const sale = /** @type {Sale} */ (await opened);
      if (sale.users-- > 0) return sale;
      if (this.#places[place] === opened) this.#places[place] = this.#open();
    }
  }

  async #open() {
    const stock = 50 + Math.floor(this.#random() * 200);
    // Most vouchers sell out, but not all.
    const users = Math.ceil(stock * (0.7 + this.#random()));
    const isMixed = this.#opened++ % 2 === 0 && this.#mixed;
    const openedAt = performance.now();
    const sale = { voucherId: await this.#newVoucher(stock), stock, openedAt, isMixed, users };
    this.all.push(sale);
    return sale;
  }
}
