import { setTimeout as sleep } from 'node:timers/promises';
import { Clicks, pathOf } from '../../testkit/sale/clicks.ts';

/**
 * An order that the app confirmed to a user, either on accepting it or later, on refusing another click.
 *
 * @typedef {object} Promised
 * @property {string} orderId
 * @property {number} voucherId
 * @property {number} userId
 * @property {'queued' | 'locked'} route
 * @property {boolean} isNew
 * @property {number} askedAt from `performance.now()`
 */

/** The final status of an order, as reported to its user. @typedef {{ orderId: string, status: string }} Told */

/** The number of concurrent users. */
const USERS = 100;
const MAX_CLICKS = 3;
const PATIENCE_MS = 1_000;

/** The status codes that the queued route may return. */
const EXPECTED = [202, 400, 503];

/** The users of a sale. They click repeatedly and retry after errors, and some track their order. */
export class Crowd {
  /** @type {Promised[]} */
  promises = [];
  /** @type {Told[]} */
  told = [];
  /** Responses with an unexpected status code. @type {string[]} */
  surprises = [];
  /** Every 5xx, by either route. @type {string[]} */
  serverErrors = [];

  #clicks;
  #urls;
  #sales;
  #random;
  #users = 0;
  #isOver = false;
  #gone;

  /**
   * @param {readonly string[]} urls of the nodes
   * @param {import('./sales.ts').Sales} sales
   * @param {() => number} random
   * @param {number} [patienceMs] how long a user waits for the response to a click
   */
  constructor(urls, sales, random, patienceMs = PATIENCE_MS) {
    this.#clicks = new Clicks(USERS, patienceMs);
    this.#urls = urls;
    this.#sales = sales;
    this.#random = random;
    this.#gone = Promise.all(Array.from({ length: USERS }, () => this.#comeAndGo()));
    this.#gone.catch(() => {}); // `leave` rethrows the error
  }

  /**
   * Waits until a user gets an order ID, for a new order or an existing one.
   *
   * @param {number} withinMs the longest time to wait
   */
  async goesOn(withinMs) {
    const { length } = this.promises;
    for (const deadline = performance.now() + withinMs; performance.now() < deadline; await sleep(10)) {
      if (this.promises.length > length) return;
    }
  }

  /** Stops new users from arriving, and waits for the current ones to finish. */
  async leave() {
    this.#isOver = true;
    await this.#gone;
    this.#clicks.close();
  }

  async #comeAndGo() {
    while (!this.#isOver) {
      const userId = ++this.#users;
      const orderId = await this.#buy(await this.#sales.next(userId), userId);
      if (orderId !== undefined && this.#random() < 0.3) await this.#follow(orderId);
    }
  }

  /**
   * Retries the purchase until a response is final.
   *
   * @param {import('./sales.ts').Sale} sale
   * @param {number} userId
   * @returns {Promise<string | undefined>} the order ID, if the order was queued
   */
  async #buy({ voucherId, isMixed }, userId) {
    const clicks = 1 + Math.floor(this.#random() * MAX_CLICKS);
    while (!this.#isOver) {
      const first = this.#anyNode();
      const answers = await Promise.all(
        Array.from({ length: clicks }, (_, click) => {
          const route = isMixed && this.#random() < 0.3 ? 'locked' : 'queued';
          return this.#click(first + click, route, voucherId, userId);
        }),
      );
      const final = answers.find((answer) => answer?.isFinal);
      if (final) return final.orderId;
      await sleep(100 + this.#random() * 400);
    }
    return undefined;
  }

  /**
   * @param {number} node
   * @param {'queued' | 'locked'} route
   * @param {number} voucherId
   * @param {number} userId
   */
  async #click(node, route, voucherId, userId) {
    const askedAt = performance.now();
    const answer = await this.#answerOf(`${this.#urlOf(node)}${pathOf(route, voucherId)}`, userId);
    if (!answer) return undefined;
    const { status, text } = answer;
    if (status >= 500) this.serverErrors.push(`${status} ${text}`);
    if (route === 'queued' && !EXPECTED.includes(status)) this.surprises.push(`${status} ${text}`);
    /** @type {string | undefined} */
    const orderId = status < 500 ? JSON.parse(text).orderId : undefined;
    if (orderId) this.promises.push({ orderId, voucherId, userId, route, isNew: status < 300, askedAt });
    return { isFinal: [201, 202, 400].includes(status), orderId: route === 'queued' ? orderId : undefined };
  }

  /** @param {string} url @param {number} userId */
  async #answerOf(url, userId) {
    try {
      return await this.#clicks.click(url, userId);
    } catch {
      return undefined; // the node was killed or paused, or its network is down
    }
  }

  /**
   * Polls an order until its status is final. Some requests use the event stream, which stays open until then.
   *
   * @param {string} orderId
   */
  async #follow(orderId) {
    while (!this.#isOver) {
      const path = `/voucher-order/${orderId}${this.#random() < 0.5 ? '' : '/events'}`;
      const answer = await textOf(`${this.#urlOf(this.#anyNode())}${path}`);
      const status =
        answer?.status === 404 ? 'unknown' : /"status":"(persisted|refused)"/.exec(answer?.text ?? '')?.[1];
      if (status) {
        this.told.push({ orderId, status });
        return;
      }
      await sleep(100 + this.#random() * 400);
    }
  }

  #anyNode() {
    return Math.floor(this.#random() * this.#urls.length);
  }

  /** @param {number} node */
  #urlOf(node) {
    return /** @type {string} */ (this.#urls[node % this.#urls.length]);
  }
}

/** @param {string} url */
async function textOf(url) {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(PATIENCE_MS) });
    return { status: response.status, text: await response.text() };
  } catch {
    return undefined;
  }
}
