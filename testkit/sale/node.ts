import { fileURLToPath } from 'node:url';
import { ServerProcess, startServer } from '../servers/server-process.ts';

const app = fileURLToPath(new URL('../../apps/flash-sale/dist/main.js', import.meta.url));

export interface Firing {
  at: number;
  ran: boolean;
  tick?: number;
  attempt?: number;
  done?: boolean;
}

/** See StatsService of the app. */
export interface NodeStats {
  indexHits: number;
  firings: Firing[];
  missed: { firstTick: number; tick: number }[];
}

/** What the app reports about a voucher; see its BooksService. */
interface Books {
  total: number;
  stock: number;
  orders: number;
  /** Orders that are accepted but still pending. */
  reserved: number;
  gate: 'open' | 'closed';
  /** The stock that remains at the gate. */
  gateStock: number;
}

/** Overrides the shell's `HOST`, because the app lets anyone who can reach it order as any user. */
const HOST = '127.0.0.1';

/** One process of the built app, standing in for a separate machine. It keeps its port across restarts. */
export class SaleNode extends ServerProcess {
  name: string;
  /** Changes take effect at the next start. */
  env: NodeJS.ProcessEnv;

  /**
   * @param name as the app's page shows it
   * @param env added to `process.env`
   */
  constructor(port: number, name: string, env: NodeJS.ProcessEnv) {
    super(port);
    this.name = name;
    this.env = env;
  }

  get url() {
    return `http://${HOST}:${this.port}`;
  }

  override command() {
    const address = { HOST, PORT: String(this.port) };
    const env = { ...this.env, ...address, NODE_NAME: this.name, NO_COLOR: '1', FORCE_COLOR: undefined };
    return { program: process.execPath, args: [app], ready: /Listening on http/, env };
  }

  async stats(): Promise<NodeStats> {
    return (await (await fetch(`${this.url}/stats`)).json()) as NodeStats;
  }

  async books(voucherId: number): Promise<Books> {
    const response = await fetch(`${this.url}/voucher-order/seckill/${voucherId}/books`);
    return (await response.json()) as Books;
  }
}

/**
 * Starts a node on a free port, and returns when it listens.
 *
 * @param env added to `process.env`
 */
export function startNode(name: string, env: NodeJS.ProcessEnv) {
  return startServer((port) => new SaleNode(port, name, env));
}
