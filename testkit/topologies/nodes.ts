import { startRedis } from '../servers/redis-server.ts';

/** @typedef {import('../servers/server-process.ts').ServerProcess} ServerProcess */

/** Arguments that make replicas start syncing without a delay. */
export const diskless = ['--repl-diskless-sync', 'yes', '--repl-diskless-sync-delay', '0'];

/**
 * @template {ServerProcess} T
 * @param {Promise<T>[]} starting
 * @returns {Promise<T[]>} all servers. If one fails to start, stops the others and rejects
 */
export async function together(starting) {
  const results = await Promise.allSettled(starting);
  const servers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const failed = results.find((result) => result.status === 'rejected');
  if (!failed) return servers;
  await stopAll(servers);
  throw failed.reason;
}

/** @param {ServerProcess[]} servers */
export async function stopAll(servers) {
  await Promise.all(servers.map((server) => server.stop()));
}

/**
 * Starts independent servers.
 *
 * @param {number} count
 * @param {Omit<import('../servers/redis-server.ts').StartRedisOptions, 'port'>} [options]
 */
export function startNodes(count, options = {}) {
  return together(Array.from({ length: count }, () => startRedis(options)));
}
