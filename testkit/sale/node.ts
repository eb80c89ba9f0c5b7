import { fileURLToPath } from 'node:url';
import { ServerProcess, startServer } from '../servers/server-process.ts';

const app = fileURLToPath(new URL('../../apps/flash-sale/dist/main.js', import.meta.url));

/** @typedef {{ at: number, ran: boolean, tick?: number, attempt?: number, done?: boolean }} Firing */
/** @typedef {{ indexHits: number, firings: Firing[] }} NodeStats see StatsService of the app */

/**
 * @typedef {object} Books what the app reports about a voucher; see its BooksService
 * @property {number} total
 * @property {number} stock
 * @property {number} orders
 * @property {number} reserved orders that are accepted but still pending
 * @property {'open' | 'closed'} gate
 * @property {number} gateStock the stock that remains at the gate
 */

/** Overrides the shell's `HOST`, because the app lets anyone who can reach it order as any user. */
const HOST = '127.0.0.1';

/** One process of the built app, standing in for a separate machine. It keeps its port across restarts. */
export class SaleNode extends ServerProcess {
  /**
   * @param {number} port
   * @param {string} name as the app's page shows it
   * @param {NodeJS.ProcessEnv} env added to `process.env`
   */
  constructor(port, name, env) {
    super(port);
    this.name = name;
    /** Changes take effect at the next start. */
    this.env = env;
  }

  get url() {
    return `http://${HOST}:${this.port}`;
  }

  /** @override */
  command() {
    const address = { HOST, PORT: String(this.port) };
    const env = { ...this.env, ...address, NODE_NAME: this.name, NO_COLOR: '1', FORCE_COLOR: undefined };
    return { program: process.execPath, args: [app], ready: /Listening on http/, env };
  }

  /** @returns {Promise<NodeStats>} */
  async stats() {
    return /** @type {NodeStats} */ (await (await fetch(`${this.url}/stats`)).json());
  }

  /** @param {number} voucherId @returns {Promise<Books>} */
  async books(voucherId) {
    const response = await fetch(`${this.url}/voucher-order/seckill/${voucherId}/books`);
    return /** @type {Books} */ (await response.json());
  }
}

/**
 * Starts a node on a free port, and returns when it listens.
 *
 * @param {string} name
 * @param {NodeJS.ProcessEnv} env added to `process.env`
 */
export function startNode(name, env) {
  return startServer((port) => new SaleNode(port, name, env));
}
