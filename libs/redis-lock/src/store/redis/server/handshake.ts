import type { Redis } from 'ioredis';
import type { ReplicaDemand } from '../../lock-store.js';
import { isDisconnectNoise, isRefusal } from '../errors/redis-errors.js';

/** How many replicas must have a lock. */
export type Ack = ReplicaDemand['ack'];

/** What a server says about itself when we connect. */
export interface Handshake {
  /** Its clock in µs. Undefined if it doesn't tell. */
  readonly timeUs: number | undefined;
  /** Its answer to INFO, or '' if it gives none. */
  readonly info: string;
  /** Why INFO is unavailable to us; `noWait` is the same for WAIT. */
  readonly noInfo: Error | undefined;
  readonly noWait: Error | undefined;
  /** It can't run scripts yet. */
  readonly isLoading: boolean;
}

export interface HandshakeOptions {
  /** Loaded into the server. */
  readonly scripts: readonly { readonly lua: string }[];
  /** How many replicas locks will wait for, as far as is known. */
  readonly acks: readonly Ack[];
}

/**
 * Asks a server what we need to know. It doesn't have to answer any of this: everything that the scripts don't use may
 * be forbidden, renamed or unknown.
 * @throws if the connection breaks, because that is no answer.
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

/** A refusal is an answer too. */
async function replyOrError(reply: Promise<unknown>): Promise<unknown> {
  return reply.catch((error: unknown) => {
    if (isDisconnectNoise(error)) throw error;
    return error;
  });
}

function isLoading(reply: unknown): boolean {
  return reply instanceof Error && reply.message.startsWith('LOADING ');
}
