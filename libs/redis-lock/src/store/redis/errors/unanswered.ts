import type { Redis } from 'ioredis';
import { setTimeoutAfterIo } from '../../../shared/timeout.js';
import { time } from '../../../shared/time.js';

/** How often to check a connection within the time that it has for its first answer. */
const LOOKS = 2;

/** The least time that TLS gets, in ms. */
export const TLS_MS = 2_000;

/** Whether a server accepted the connection but hasn't said anything yet, neither in TLS nor in the Redis protocol. */
export function isUnanswered({ status, stream }: Redis): boolean {
  if (status === 'connect') return true;
  // Until there is a new socket, this is the previous one, or none.
  return status === 'connecting' && Boolean(stream) && !stream.connecting && !stream.destroyed;
}

/** Whether a socket's error only says that the other end has closed it. */
export function isClosed({ code }: NodeJS.ErrnoException): boolean {
  return code === 'EPIPE' || code === 'ECONNRESET';
}

/** What the current attempt to connect is waiting for. Undefined if there is none. */
export function whyNotYet(redis: Redis): Error | undefined {
  if (isUnanswered(redis)) return silent(redis);
  if (redis.status !== 'connecting') return undefined;
  const { sentinels, host, port } = redis.options;
  return new Error(sentinels ? 'no Sentinel has responded yet' : `no response from ${host}:${port}`);
}

/** Why a server that accepted the connection stays silent, as far as can be told from here. */
export function silent(redis: Redis): Error {
  return new Error(`it accepts the connection but does not respond; unless it is hung, ${otherTls(redis)}`);
}

/** The same for a server that closes the connection again. */
export function closesUnanswered(redis: Redis): Error {
  return new Error(`it closes the connection without responding; ${otherTls(redis)}`);
}

/**
 * Ends a connection that was accepted but stays unanswered for `limitMs`, and says why; ioredis then tries another one.
 * On its own, ioredis waits for TLS as long as for a distant server, and for the first answer forever.
 */
export function endIfUnanswered(redis: Redis, limitMs: number): void {
  let timer: NodeJS.Timeout | undefined;
  const look = (ms: number, unansweredBefore = 0): void => {
    time.clearTimeout(timer);
    timer = setTimeoutAfterIo(() => {
      if (redis.status !== 'connecting' && redis.status !== 'connect') return;
      if (!isUnanswered(redis)) look(ms);
      else if (unansweredBefore < LOOKS) look(ms, unansweredBefore + 1);
      else redis.stream.destroy(silent(redis));
    }, ms).unref();
  };
  // TLS takes several round trips, however short the command timeout is.
  redis.on('connecting', () => look(Math.max(limitMs, TLS_MS) / LOOKS));
  redis.on('connect', () => look(limitMs / LOOKS));
  for (const event of ['ready', 'close', 'end']) redis.on(event, () => time.clearTimeout(timer));
}

function otherTls({ options }: Redis): string {
  const hasTls = options.tls && (!options.sentinels || options.enableTLSForSentinelMode);
  const [used, other] = hasTls ? ['rediss://', 'redis://'] : ['redis://', 'rediss://'];
  return `a TLS mismatch is likely: try ${other} instead of ${used}`;
}
