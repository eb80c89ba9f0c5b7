import { startRedis, type StartRedisOptions } from '../servers/redis-server.ts';
import type { ServerProcess } from '../servers/server-process.ts';

/** Arguments that make replicas start syncing without a delay. */
export const diskless = ['--repl-diskless-sync', 'yes', '--repl-diskless-sync-delay', '0'];

/** @returns all servers. If one fails to start, stops the others and rejects */
export async function together<T extends ServerProcess>(starting: Promise<T>[]): Promise<T[]> {
  const results = await Promise.allSettled(starting);
  const servers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const failed = results.find((result) => result.status === 'rejected');
  if (!failed) return servers;
  await stopAll(servers);
  throw failed.reason;
}

export async function stopAll(servers: ServerProcess[]) {
  await Promise.all(servers.map((server) => server.stop()));
}

/** Starts independent servers. */
export function startNodes(count: number, options: Omit<StartRedisOptions, 'port'> = {}) {
  return together(Array.from({ length: count }, () => startRedis(options)));
}
