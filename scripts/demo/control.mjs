import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

/**
 * @typedef {(detail: string) => string | Promise<string>} Action performs or starts an action, and returns a message
 *   for the user
 */

/**
 * The HTTP server to which the nodes forward button clicks from the sale's page. Only the nodes know its random path,
 * so pages on other sites can't trigger actions.
 */
export class Control {
  #server = createServer((request, response) => void this.#answer(request, response));
  #path = `/${randomUUID()}`;
  /** The actions, keyed by the names that the page uses. @type {Record<string, Action>} */
  actions = {};

  /** @param {import('../../testkit/cleanup.mjs').Cleanup} cleanup @returns {Promise<string>} the server's URL */
  async listen(cleanup) {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    cleanup.add(() => this.#server.close());
    const { port } = /** @type {import('node:net').AddressInfo} */ (this.#server.address());
    return `http://127.0.0.1:${port}${this.#path}`;
  }

  /** @param {import('node:http').IncomingMessage} request @param {import('node:http').ServerResponse} response */
  async #answer(request, response) {
    const message = request.url === this.#path ? await this.#perform(request) : 'There is nothing here';
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ message }));
  }

  /** @param {import('node:http').IncomingMessage} request */
  async #perform(request) {
    const { wish: name, detail } = /** @type {{ wish: string, detail: string }} */ (await json(request));
    const perform = this.actions[name];
    return perform ? perform(detail) : 'The demo is measuring: the buttons work as soon as it has printed its figures';
  }
}
