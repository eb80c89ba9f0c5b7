import type { Redis } from 'ioredis';
import type { ReplicaDemand } from '../../lock-store.js';
import { isDisconnectNoise, isRefusal } from '../errors/redis-errors.js';

/** How many replicas must have a lock. */
export type Ack = ReplicaDemand['ack'];

/** What a server reports about itself when we connect. */
export interface Handshake {
  /** The server's clock in µs. Undefined if it refuses TIME. */
  readonly timeUs: number | undefined;
  /** The reply to INFO, or '' if the server refuses it. */
  readonly info: string;
  /** Why INFO is unavailable; `noWait` is the same for WAIT. */
  readonly noInfo: Error | undefined;
  readonly noWait: Error | undefined;
  /** The server is still loading its data, so it can't run scripts yet. */
  readonly isLoading: boolean;
}

export interface HandshakeOptions {
  /** The scripts to load into the server. */
  readonly scripts: readonly { readonly lua: string }[];
  /** The replica counts that locks will wait for, as far as they are known. */
  readonly acks: readonly Ack[];
}

/**
 * Loads the scripts, and queries the server's clock and configuration. Each of these commands may fail: any command
 * that the scripts don't use may be forbidden, renamed or unknown.
 * @throws if the connection breaks, because that says nothing about the server.
 */
export async function sendHandshake(redis: Redis, { scripts, acks }: HandshakeOptions): Promise<Handshake> {
  const loads = scripts.map(async ({ lua }) => replyOrError(redis.call('SCRIPT', 'LOAD', lua)));
  const [info, time, wait, ...loaded] = await Promise.all([
    replyOrError(redis.call('INFO')),
    replyOrError(redis.time()),
    // This waits for no replica, and returns at once.
    acks.length > 0 ? replyOrError(redis.wait(0, 0)) : undefined,
    ...loads,
  ]);
  return {
    timeUs: Array.isArray(time) ? Number(time[0]) * 1e6 + Number(time[1]) : undefined,
    info: typeof info === 'string' ? info : '',
    noInfo: isRefusal(info) ? info : undefined,
    noWait: isRefusal(wait) ? wait : undefined,
    isLoading: /^loading:1/m.test(String(info)) || [wait, ...loaded].some(isLoading),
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
