import { Redis } from 'ioredis';
import type { ServerProcess } from '../servers/server-process.ts';

/**
 * Sends one command over a new connection. Tests stop and restart servers, and a reconnecting client would block until
 * its server is back.
 *
 * @returns rejects on an error reply, or if the server doesn't reply within a second
 */
export function ask(server: ServerProcess, ...command: (string | number)[]): Promise<unknown> {
  return send(server, command, 1000);
}

/**
 * Like `ask` with a longer timeout, for a command to a running server that isn't retried. A busy machine can take over
 * a second.
 */
export const askPatiently: typeof ask = (server, ...command) => send(server, command, 20_000);

/**
 * Resends the command if the server closes the connection: a Sentinel kills all clients of a server whose role it changes.
 */
async function send(
  server: ServerProcess,
  command: (string | number)[],
  timeoutMs: number,
  retries = 2,
): Promise<unknown> {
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

/** @returns whether the server is a replica that is in sync with its master */
export async function isInSync(server: ServerProcess): Promise<boolean> {
  const info = String(await ask(server, 'INFO', 'replication'));
  return info.includes('master_link_status:up') && info.includes('master_sync_in_progress:0');
}

export async function all<T extends ServerProcess>(servers: T[], condition: (server: T) => Promise<boolean>) {
  return (await Promise.all(servers.map(condition))).every(Boolean);
}
