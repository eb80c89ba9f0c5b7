import { LockUnavailableError } from '../../../shared/lock.errors.js';
import { withTimeout } from '../../../shared/timeout.js';
import { pingScript } from '../scripts/ping.js';
import { TIMEOUT_FRACTION } from '../server/server-link.js';
import { parseRedirection } from './redirection.js';
import type { RedisConnection } from './redis-connection.js';
import { time } from '../../../shared/time.js';

/** How a server answered a ping. */
export interface Pong {
  /** How long it took, in ms; undefined if it didn't answer. */
  readonly roundTripMs: number | undefined;
  /** Why it can't keep locks; undefined if it can. */
  readonly error: LockUnavailableError | undefined;
}

/** How often to look whether a server can be reached while we connect to it, in ms. */
const CHECK_INTERVAL_MS = 10;

/**
 * Asks a server whether it can keep locks. Never rejects, and resolves within `withinMs`, or as soon as the server is
 * known to be out of reach.
 * @param keys a key that doesn't exist, in one of the server's slots, and the token counter if locks use one.
 */
export async function ping(server: RedisConnection, keys: readonly string[], withinMs: number): Promise<Pong> {
  const left = await pollUntil(TIMEOUT_FRACTION * withinMs, () => server.isReady || server.failure !== undefined);
  const { failure } = server;
  if (failure) return { roundTripMs: undefined, error: failure };
  const sent = time.now();
  try {
    const reply = server.run(pingScript, 'ping', keys, []);
    await withTimeout(reply, left, () => new LockUnavailableError('ping', 'Redis did not respond in time'));
  } catch (error) {
    if (!(error instanceof LockUnavailableError)) throw error;
    // A slot that moves is no problem of the server.
    const kind = server.isInCluster ? parseRedirection(error)?.kind : undefined;
    if (kind === undefined || kind === 'CLUSTERDOWN') return { roundTripMs: undefined, error };
  }
  return { roundTripMs: time.now() - sent, error: undefined };
}

/** Waits until something is known, and returns how much of the time is left, in ms. */
export async function pollUntil(withinMs: number, isDone: () => boolean): Promise<number> {
  const since = time.now();
  for (;;) {
    const left = withinMs - (time.now() - since);
    if (left <= 0 || isDone()) return Math.max(1, left);
    await time.pause(Math.min(left, CHECK_INTERVAL_MS));
  }
}

/** How long the slowest server that answered took, in ms. */
export function slowestRoundTrip(pongs: readonly Pong[]): number | undefined {
  const times = pongs.flatMap(({ roundTripMs }) => roundTripMs ?? []);
  return times.length > 0 ? Math.max(...times) : undefined;
}
