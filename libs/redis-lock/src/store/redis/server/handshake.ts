import type { Redis } from 'ioredis';
import { isDisconnectNoise, isRefusal } from '../errors/redis-errors.js';

/** What a server reports about itself when we connect. */
export interface Handshake {
  /** The server's clock in µs. Undefined if it refuses TIME. */
  readonly timeUs: number | undefined;
  /** The reply to INFO, or '' if the server refuses it. */
  readonly info: string;
  /** Why INFO is unavailable. */
  readonly noInfo: Error | undefined;
  /** The server is still loading its data, so it can't run scripts yet. */
  readonly isLoading: boolean;
}

/**
 * Loads the scripts, and queries the server's clock and configuration. Each of these commands may fail: any command
 * that the scripts don't use may be forbidden, renamed or unknown.
 * @throws if the connection breaks, because that says nothing about the server.
 */
export async function sendHandshake(redis: Redis, scripts: readonly { readonly lua: string }[]): Promise<Handshake> {
  const loads = scripts.map(async ({ lua }) => replyOrError(redis.call('SCRIPT', 'LOAD', lua)));
  const [info, time, ...loaded] = await Promise.all([
    replyOrError(redis.call('INFO')),
    replyOrError(redis.time()),
    ...loads,
  ]);
  return {
    timeUs: Array.isArray(time) ? Number(time[0]) * 1e6 + Number(time[1]) : undefined,
    info: typeof info === 'string' ? info : '',
    noInfo: isRefusal(info) ? info : undefined,
    isLoading: /^loading:1/m.test(String(info)) || loaded.some(isLoading),
  };
}

/** Resolves to an error reply instead of rejecting, but still rejects if the connection breaks. */
async function replyOrError(reply: Promise<unknown>): Promise<unknown> {
  return reply.catch((error: unknown) => {
    if (isDisconnectNoise(error)) throw error;
    return error;
  });
}

function isLoading(reply: unknown): boolean {
  return reply instanceof Error && reply.message.startsWith('LOADING ');
}
