import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';

export type Route = 'in-process' | 'simple' | 'locked' | 'queued';

/** Appended to the voucher's path. */
const suffixes: Record<Route, string> = {
  'in-process': '/in-process',
  simple: '/simple',
  locked: '',
  queued: '/queued',
};

export const routes: Route[] = ['in-process', 'simple', 'locked', 'queued'];

export function pathOf(route: Route, voucherId: number) {
  return `/voucher-order/seckill/${voucherId}${suffixes[route]}`;
}

interface Answer {
  status: number;
  text: string;
  ms: number;
}

/** Simulates users who click to buy, over keep-alive connections. */
export class Clicks {
  #agent;
  #patienceMs;

  /**
   * @param connections to each node
   * @param patienceMs the request timeout
   */
  constructor(connections: number, patienceMs?: number) {
    this.#patienceMs = patienceMs;
    this.#agent = new Agent({ keepAlive: true, maxSockets: connections });
  }

  /**
   * @param url of the node and the route
   * @throws if the response is missing or incomplete.
   */
  async click(url: string, user: number): Promise<Answer> {
    const started = performance.now();
    const headers = { 'x-user-id': user, 'content-length': 0 };
    const signal = this.#patienceMs === undefined ? undefined : AbortSignal.timeout(this.#patienceMs);
    const sent = request(url, { method: 'POST', agent: this.#agent, headers, signal }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    sent.on('error', () => {}); // the response fails as well
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) text += chunk;
    return { status: response.statusCode ?? 0, text, ms: performance.now() - started };
  }

  close() {
    this.#agent.destroy();
  }
}
