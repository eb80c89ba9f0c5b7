import { fileURLToPath } from 'node:url';
import { Child } from '../../testkit/child.ts';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { Progress } from '../../testkit/progress.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';
import { waitsOf } from '../lib/numbers.ts';
import { handOversIn } from './hand-overs.ts';
import { Load } from './load.ts';
import { Sales } from './sales.ts';

const NODES = 3;
const node = fileURLToPath(new URL('node.ts', import.meta.url));

/** What guards the route, and how many nodes get requests. The first two show what no lock can beat. */
export const guards = [
  { path: 'one-node', name: 'no lock, all on one node', nodes: 1 },
  { path: 'row-lock', name: 'no lock but FOR UPDATE', nodes: NODES },
  { path: 'own', name: 'nestjs-redis-lock', nodes: NODES },
  { path: 'redis-semaphore', name: 'redis-semaphore', nodes: NODES },
  { path: 'redlock-universal', name: 'redlock-universal', nodes: NODES },
];

export interface Options {
  rounds: number;
  /** That count in each round of a guard. */
  seconds: number;
  /** Requests at any time, over all nodes. */
  inFlight: number;
  /** How often the peers ask again, if not as they do by default. */
  retryMs: number | undefined;
  /** Whether each commit is on the disk before it's answered. */
  durable: boolean;
}

/** The figures of each round, by the path of the guard. */
export type Results = Map<string, { [figure: string]: number }[]>;

/** Rounds of all guards, by turns, so that a change of the machine meets all of them. */
export async function measure(
  { rounds, seconds, inFlight, retryMs, durable }: Options,
  cleanup: Cleanup,
): Promise<Results> {
  const progress = new Progress(1 + (1 + rounds) * guards.length);
  progress.begin('Starting Redis, MariaDB and three nodes');
  const redis = await startRedis();
  cleanup.add(() => redis.stop());
  const mariadb = await startMariadb({ durable });
  cleanup.add(() => mariadb.stop());
  const sales = new Sales(mariadb.url);
  cleanup.add(() => sales.close());
  await sales.createTables();
  const servers = { REDIS_URL: redis.url, DATABASE_URL: mariadb.url };
  const env = { ...process.env, ...servers, ...(retryMs && { RETRY_MS: String(retryMs) }) };
  const load = new Load(await startNodes(env, cleanup), inFlight);
  cleanup.add(() => load.close());
  progress.step();

  const results: Results = new Map(guards.map(({ path }) => [path, []]));
  let stock = 0;
  // What the first round shows is how the compiler learns the code.
  for (let round = 0; round <= rounds; round++) {
    // Each round begins with another one.
    const first = round % guards.length;
    for (const { path, name, nodes } of [...guards.slice(first), ...guards.slice(0, first)]) {
      progress.begin(`${round === 0 ? 'Warm-up' : `Round ${round} of ${rounds}`}: ${name}`);
      await sales.fill(++stock);
      const { perSecond, waits, held } = await load.run(`/stock/${stock}/${path}`, nodes, 1_000 * seconds);
      const missing = await sales.missing(stock);
      if (missing !== 0) throw new Error(`${name}: ${missing} sales are missing in the stock`);
      const figures = { perSecond, ...waitsOf(waits), ...handOversIn(held) };
      if (round > 0) results.get(path)?.push(figures);
      progress.step();
    }
  }
  progress.end();
  return results;
}

/** @returns where they listen */
async function startNodes(env: NodeJS.ProcessEnv, cleanup: Cleanup): Promise<string[]> {
  const nodes = Array.from(
    { length: NODES },
    () => new Child(process.execPath, [node], { env, stdio: ['ignore', 'pipe', 'inherit'] }),
  );
  cleanup.add(() => Promise.all(nodes.map((child) => child.stop())));
  return Promise.all(nodes.map(async (child) => (await child.printed(/Listening on (\S+)/))[1] ?? ''));
}
