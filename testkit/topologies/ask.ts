import { Redis } from 'ioredis';

/** @typedef {import('../servers/server-process.ts').ServerProcess} ServerProcess */

/**
 * Sends one command over a new connection. Tests stop and restart servers, and a reconnecting client would block until
 * its server is back.
 *
 * @param {ServerProcess} server
 * @param {...(string | number)} command
 * @returns {Promise<unknown>} rejects on an error reply, or if the server doesn't reply within a second
 */
export function ask(server, ...command) {
  return send(server, command, 1000);
}

/**
 * Like `ask` with a longer timeout, for a command to a running server that isn't retried. A busy machine can take over
 * a second.
 *
 * @type {typeof ask}
 */
export const askPatiently = (server, ...command) => send(server, command, 20_000);

/**
 * Resends the command if the server closes the connection: a Sentinel kills all clients of a server whose role it changes.
 *
 * @param {ServerProcess} server @param {(string | number)[]} command @param {number} timeoutMs
 * @returns {Promise<unknown>}
 */
async function send(server, command, timeoutMs, retries = 2) {
  const [name = '', ...args] = command;
  const redis = new Redis({
    host: '127.0.0.1',
    port: server.port,
    // No HELLO, which a test may count or forbid.
    protocol: 2,
    lazyConnect: true,
    enableReadyCheck: false,
    disableClientInfo: true,
    connectTimeout: timeoutMs,
    commandTimeout: timeoutMs,
    disconnectTimeout: 50,
    retryStrategy: () => null,
  });
  redis.on('error', () => {}); // the command rejects as well
  let wasConnected = false;
  redis.once('connect', () => (wasConnected = true));
  try {
    await redis.connect();
    return await redis.call(String(name), ...args);
  } catch (error) {
    if (!wasConnected || retries === 0 || !String(error).includes('Connection is closed')) throw error;
    return await send(server, command, timeoutMs, retries - 1);
  } finally {
    redis.disconnect();
  }
}

/**
 * @param {ServerProcess} server
 * @returns {Promise<boolean>} whether the server is a replica that is in sync with its master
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
