import { LockUnavailableError } from '../../../shared/lock.errors.js';
import { withTimeout } from '../../../shared/timeout.js';
import { pingScript } from '../scripts/ping.js';
import { TIMEOUT_FRACTION } from '../server/server-link.js';
import { parseRedirection } from '../cluster/redirection.js';
import { time } from '../../../shared/time.js';

/** See `RedisConnection`. */
interface PingedServer {
  readonly isReady: boolean;
  readonly isInCluster: boolean;
  readonly failure: LockUnavailableError | undefined;
  run(script: typeof pingScript, name: string, keys: readonly string[], args: readonly []): Promise<void>;
}

/** The result of pinging one server. */
export interface Pong {
  /** The round trip in ms; undefined if the server didn't reply. */
  readonly roundTripMs: number | undefined;
  /** Why the server can't serve locks; undefined if it can. */
  readonly error: LockUnavailableError | undefined;
}

/** How often to check the state of a connection while it's being made, in ms. */
const CHECK_INTERVAL_MS = 10;

/**
 * Checks whether a server can serve locks. Never rejects, and resolves within `withinMs`, or as soon as the server is
 * known to be unreachable.
 * @param keys a key that doesn't exist, in one of the server's slots, and the token counter if locks use one.
 */
export async function ping(server: PingedServer, keys: readonly string[], withinMs: number): Promise<Pong> {
  const left = await pollUntil(TIMEOUT_FRACTION * withinMs, () => server.isReady || server.failure !== undefined);
  const { failure } = server;
  if (failure) return { roundTripMs: undefined, error: failure };
  const sent = time.now();
  try {
    const reply = server.run(pingScript, 'ping', keys, []);
    await withTimeout(reply, left, () => new LockUnavailableError('ping', 'Redis did not respond in time'));
  } catch (error) {
    if (!(error instanceof LockUnavailableError)) throw error;
    // A moving slot doesn't mean that the server is unhealthy.
    const kind = server.isInCluster ? parseRedirection(error)?.kind : undefined;
    if (kind === undefined || kind === 'CLUSTERDOWN') return { roundTripMs: undefined, error };
  }
  return { roundTripMs: time.now() - sent, error: undefined };
}

/** Waits until `isDone` returns true or `withinMs` has passed. Returns the remaining time in ms, at least 1. */
export async function pollUntil(withinMs: number, isDone: () => boolean): Promise<number> {
  const since = time.now();
  for (;;) {
    const left = withinMs - (time.now() - since);
    if (left <= 0 || isDone()) return Math.max(1, left);
    await time.pause(Math.min(left, CHECK_INTERVAL_MS));
  }
}

/** The round trip of the slowest server that replied, in ms. */
export function slowestRoundTrip(pongs: readonly Pong[]): number | undefined {
  const times = pongs.flatMap(({ roundTripMs }) => roundTripMs ?? []);
  return times.length > 0 ? Math.max(...times) : undefined;
}
