export interface Sale {
  voucherId: number;
  stock: number;
  /** From `performance.now()`. */
  openedAt: number;
  /** Whether some users take the locked route. */
  isMixed: boolean;
  /** How many users have yet to arrive. */
  users: number;
}

/** How many vouchers are on sale at the same time. */
const PLACES = 3;

/** Keeps several vouchers on sale. A sold-out voucher tests nothing, so each is replaced after its last user. */
export class Sales {
  /** All sales opened so far. */
  all: Sale[] = [];
  #opened = 0;
  #places: Promise<Sale>[];
  #newVoucher;
  #random;
  #mixed;

  /** @param mixed if true, every second sale is mixed; if false, none is */
  constructor(newVoucher: (stock: number) => Promise<number>, random: () => number, mixed: boolean) {
    this.#newVoucher = newVoucher;
    this.#random = random;
    this.#mixed = mixed;
    this.#places = Array.from({ length: PLACES }, () => this.#open());
  }

  /** Picks the sale for the next user. */
  async next(user: number) {
    const place = user % this.#places.length;
    for (;;) {
      const opened = this.#places[place];
      const sale = (await opened) as Sale;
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
