import { once } from 'node:events';
import { Agent, request } from 'node:http';

/** @typedef {'in-process' | 'simple' | 'locked' | 'queued'} Route */

/** @type {Record<Route, string>} appended to the voucher's path */
const suffixes = { 'in-process': '/in-process', simple: '/simple', locked: '', queued: '/queued' };

/** @type {Route[]} */
export const routes = ['in-process', 'simple', 'locked', 'queued'];

/** @param {Route} route @param {number} voucherId */
export function pathOf(route, voucherId) {
  return `/voucher-order/seckill/${voucherId}${suffixes[route]}`;
}

/** @typedef {{ status: number, text: string, ms: number }} Answer */

/** Simulates users who click to buy, over keep-alive connections. */
export class Clicks {
  #agent;
  #patienceMs;

  /** @param {number} connections to each node @param {number} [patienceMs] the request timeout */
  constructor(connections, patienceMs) {
    this.#patienceMs = patienceMs;
    this.#agent = new Agent({ keepAlive: true, maxSockets: connections });
  }

  /**
   * @param {string} url of the node and the route
   * @param {number} user
   * @returns {Promise<Answer>}
   * @throws if the response is missing or incomplete.
   */
  async click(url, user) {
    const started = performance.now();
    const headers = { 'x-user-id': user, 'content-length': 0 };
    const signal = this.#patienceMs === undefined ? undefined : AbortSignal.timeout(this.#patienceMs);
    const sent = request(url, { method: 'POST', agent: this.#agent, headers, signal }).end();
    const [response] = /** @type {[import('node:http').IncomingMessage]} */ (await once(sent, 'response'));
    sent.on('error', () => {}); // the response fails as well
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) text += chunk;
    return { status: response.statusCode ?? 0, text, ms: performance.now() - started };
  }

  close() {
    this.#agent.destroy();
  }
}
