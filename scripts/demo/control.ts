import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

/**
 * @typedef {(detail: string) => string | Promise<string>} Action performs or starts an action, and returns a message
 *   for the user
 */

export const measuring = 'The demo is measuring: the buttons work as soon as it has printed its figures';
/** As many as the page shows. */
const keptNews = 8;

/**
 * The HTTP server to which the nodes forward button clicks from the sale's page, and from which they read its news. Only
 * the nodes know its random path, so pages on other sites can't trigger actions.
 */
export class Control {
  #server = createServer((request, response) => void this.#answer(request, response));
  #path = `/${randomUUID()}`;
  /** The actions, keyed by the names that the page uses. @type {Record<string, Action>} */
  actions = {};
  /** The latest news, oldest first. @type {import('../../apps/flash-sale/src/page/reports.js').News[]} */
  #news = [];

  /**
   * Adds a line to "What happened", for every viewer.
   *
   * @param {string} message
   * @returns the message
   */
  tell(message) {
    const id = (this.#news.at(-1)?.id ?? 0) + 1;
    this.#news = [...this.#news, { id, at: Date.now(), message }].slice(-keptNews);
    return message;
  }

  /** @param {import('../../testkit/cleanup.ts').Cleanup} cleanup @returns {Promise<string>} the server's URL */
  async listen(cleanup) {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    cleanup.add(() => this.#server.close());
    const { port } = /** @type {import('node:net').AddressInfo} */ (this.#server.address());
    return `http://127.0.0.1:${port}${this.#path}`;
  }

  /** @param {import('node:http').IncomingMessage} request @param {import('node:http').ServerResponse} response */
  async #answer(request, response) {
    if (request.url !== this.#path) return void response.writeHead(404).end();
    const message = request.method === 'POST' ? await this.#perform(request) : undefined;
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ message, news: this.#news }));
  }

  /** @param {import('node:http').IncomingMessage} request */
  async #perform(request) {
    const { wish: name, detail } = /** @type {{ wish: string, detail: string }} */ (await json(request));
    const perform = this.actions[name];
    return perform ? perform(detail) : measuring;
  }
}
