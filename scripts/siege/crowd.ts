import { setTimeout as sleep } from 'node:timers/promises';
import { Clicks, pathOf } from '../../testkit/sale/clicks.ts';
import type { Sale, Sales } from './sales.ts';

/** An order that the app confirmed to a user, either on accepting it or later, on refusing another click. */
export interface Promised {
  orderId: string;
  voucherId: number;
  userId: number;
  route: 'queued' | 'locked';
  isNew: boolean;
  /** From `performance.now()`. */
  askedAt: number;
}

/** The final status of an order, as reported to its user. */
export interface Told {
  orderId: string;
  status: string;
}

/** The number of concurrent users. */
const USERS = 100;
const MAX_CLICKS = 3;
const PATIENCE_MS = 1_000;

/** The status codes that the queued route may return. */
const EXPECTED = [202, 400, 503];

/** The users of a sale. They click repeatedly and retry after errors, and some track their order. */
export class Crowd {
  promises: Promised[] = [];
  told: Told[] = [];
  /** Responses with an unexpected status code. */
  surprises: string[] = [];
  /** Every 5xx, by either route. */
  serverErrors: string[] = [];

  #clicks;
  #urls;
  #sales;
  #random;
  #users = 0;
  #isOver = false;
  #gone;

  /**
   * @param urls of the nodes
   * @param patienceMs how long a user waits for the response to a click
   */
  constructor(urls: readonly string[], sales: Sales, random: () => number, patienceMs: number = PATIENCE_MS) {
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
   * @param withinMs the longest time to wait
   */
  async goesOn(withinMs: number) {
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
   * @returns the order ID, if the order was queued
   */
  async #buy({ voucherId, isMixed }: Sale, userId: number): Promise<string | undefined> {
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

  async #click(node: number, route: 'queued' | 'locked', voucherId: number, userId: number) {
    const askedAt = performance.now();
    const answer = await this.#answerOf(`${this.#urlOf(node)}${pathOf(route, voucherId)}`, userId);
    if (!answer) return undefined;
    const { status, text } = answer;
    if (status >= 500) this.serverErrors.push(`${status} ${text}`);
    if (route === 'queued' && !EXPECTED.includes(status)) this.surprises.push(`${status} ${text}`);
    const orderId: string | undefined = status < 500 ? JSON.parse(text).orderId : undefined;
    if (orderId) this.promises.push({ orderId, voucherId, userId, route, isNew: status < 300, askedAt });
    return { isFinal: [201, 202, 400].includes(status), orderId: route === 'queued' ? orderId : undefined };
  }

  async #answerOf(url: string, userId: number) {
    try {
      return await this.#clicks.click(url, userId);
    } catch {
      return undefined; // the node was killed or paused, or its network is down
    }
  }

  /** Polls an order until its status is final. Some requests use the event stream, which stays open until then. */
  async #follow(orderId: string) {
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

  #urlOf(node: number) {
    return this.#urls[node % this.#urls.length] as string;
  }
}

async function textOf(url: string) {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(PATIENCE_MS) });
    return { status: response.status, text: await response.text() };
  } catch {
    return undefined;
  }
}
