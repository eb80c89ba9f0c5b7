import { setTimeout as delay } from 'node:timers/promises';
import { Pool, type Dispatcher } from 'undici';

/** How long a round runs before anything counts, in ms. */
const WARM_UP_MS = 1_000;

interface Seen {
  /** How many requests were answered. */
  perSecond: number;
  /**
   * How long each took, in ms; also those that were under way at the end, because a lock could hide whom it starves
   * otherwise.
   */
  waits: number[];
  /** What each node held when. */
  held: number[][];
}

/** Keeps a fixed number of requests in flight. */
export class Load {
  #pools;
  #inFlight;

  /**
   * @param urls of the nodes
   * @param inFlight over all nodes
   */
  constructor(urls: string[], inFlight: number) {
    this.#inFlight = inFlight;
    // A request may wait for longer than undici would.
    this.#pools = urls.map((url) => new Pool(url, { connections: inFlight, headersTimeout: 0 }));
  }

  /** @param nodes how many of them get requests, the same number each */
  async run(path: string, nodes: number, ms: number): Promise<Seen> {
    const pools = this.#pools.slice(0, nodes);
    const waits: number[] = [];
    /** Since when each caller has waited for its answer. */
    const underWay = new Map<number, number>();
    let state = 'warm-up' as 'warm-up' | 'counts' | 'over';
    const callers = Array.from({ length: this.#inFlight }, async (_, caller) => {
      while (state !== 'over') {
        const since = performance.now();
        underWay.set(caller, since);
        await ask(pools[caller % nodes], 'POST', path);
        underWay.delete(caller);
        if (state === 'counts') waits.push(performance.now() - since);
      }
    });
    const all = Promise.all(callers);
    await Promise.race([delay(WARM_UP_MS), all]);
    await held(pools);
    const started = performance.now();
    state = 'counts';
    await Promise.race([delay(ms), all]);
    state = 'over';
    const now = performance.now();
    const perSecond = (1_000 * waits.length) / (now - started);
    waits.push(...Array.from(underWay.values(), (since) => now - since));
    const seen = { perSecond, waits, held: await held(pools) };
    await all;
    return seen;
  }

  async close() {
    await Promise.all(this.#pools.map((pool) => pool.destroy()));
  }
}

/** @returns what each node has held since it was asked last */
async function held(pools: Pool[]): Promise<number[][]> {
  return Promise.all(pools.map(async (pool) => JSON.parse(await ask(pool, 'GET', '/stock/held'))));
}

async function ask(pool: Pick<Dispatcher, 'request'> | undefined, method: 'GET' | 'POST', path: string) {
  if (!pool) throw new Error('There is no node to ask');
  const { statusCode, body } = await pool.request({ method, path });
  const text = await body.text();
  if (statusCode >= 300) throw new Error(`${path} was answered with ${statusCode}: ${text}`);
  return text;
}
