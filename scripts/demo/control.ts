import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { DemoState, News } from '../../apps/flash-sale/src/page/reports.js';
import type { Cleanup } from '../../testkit/cleanup.ts';
import type { SaleNode } from '../../testkit/sale/node.ts';

/** Performs or starts an action, and returns a message for the user. */
export type Action = (detail: string) => string | Promise<string>;

export const measuring = 'The demo is measuring: the buttons work as soon as it has printed its figures';
/** The page shows them all. */
const keptNews = 8;

/**
 * The HTTP server to which the nodes forward button clicks from the sale's page, and from which they read its state. Only
 * the nodes know its random path, so pages on other sites can't trigger actions.
 */
export class Control {
  #server = createServer((request, response) => void this.#answer(request, response));
  #path = `/${randomUUID()}`;
  /** The actions, keyed by the names that the page uses. */
  actions: Record<string, Action> = {};
  /** The nodes that the page shows. */
  nodes: readonly SaleNode[] = [];
  /** The latest news, oldest first. */
  #news: News[] = [];

  /**
   * Adds a line to "What happened", for every viewer.
   *
   * @returns the message
   */
  tell(message: string) {
    const id = (this.#news.at(-1)?.id ?? 0) + 1;
    this.#news = [...this.#news, { id, at: Date.now(), message }].slice(-keptNews);
    return message;
  }

  /** @returns the server's URL */
  async listen(cleanup: Cleanup): Promise<string> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    cleanup.add(() => this.#server.close());
    const { port } = this.#server.address() as AddressInfo;
    return `http://127.0.0.1:${port}${this.#path}`;
  }

  async #answer(request: IncomingMessage, response: ServerResponse) {
    if (request.url !== this.#path) return void response.writeHead(404).end();
    const message = request.method === 'POST' ? await this.#perform(request) : undefined;
    const deadNodes = this.nodes.filter(({ pid }) => pid === undefined).map(({ name }) => name);
    const state: DemoState = { news: this.#news, deadNodes };
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ message, ...state }));
  }

  async #perform(request: IncomingMessage) {
    const { wish: name, detail } = (await json(request)) as { wish: string; detail: string };
    const perform = this.actions[name];
    return perform ? perform(detail) : measuring;
  }
}
