import { Redis } from 'ioredis';

/** @typedef {import('../server-process.mjs').ServerProcess} ServerProcess */

/**
 * One command over a connection of its own: servers come and go here, and a client that waits for one to come back
 * would be in the way.
 *
 * @param {ServerProcess} server
 * @param {...(string | number)} command
 * @returns {Promise<unknown>} rejects when it does not answer within a second, or answers with an error
 */
export function ask(server, ...command) {
  return send(server, command, 1000);
}

/**
 * Like `ask`, for a server that is up, and a command that isn't repeated. A busy machine can take over a second.
 *
 * @type {typeof ask}
 */
export const askPatiently = (server, ...command) => send(server, command, 20_000);

/** @param {ServerProcess} server @param {(string | number)[]} command @param {number} timeoutMs */
async function send(server, [name = '', ...args], timeoutMs) {
  const redis = new Redis({
    host: '127.0.0.1',
    port: server.port,
    lazyConnect: true,
    enableReadyCheck: false,
    disableClientInfo: true,
    connectTimeout: timeoutMs,
    commandTimeout: timeoutMs,
    disconnectTimeout: 50,
    retryStrategy: () => null,
  });
  redis.on('error', () => {}); // the command rejects as well
  try {
    await redis.connect();
    return await redis.call(String(name), ...args);
  } finally {
    redis.disconnect();
  }
}

/**
 * @param {ServerProcess} server
 * @returns {Promise<boolean>} whether it is a replica that has all that its master has
 */
export async function isInSync(server) {
  const info = String(await ask(server, 'INFO', 'replication'));
  return info.includes('master_link_status:up') && info.includes('master_sync_in_progress:0');
}

/**
 * @template {ServerProcess} T
 * @param {T[]} servers
 * @param {(server: T) => Promise<boolean>} condition
 */
export async function all(servers, condition) {
  return (await Promise.all(servers.map(condition))).every(Boolean);
}
