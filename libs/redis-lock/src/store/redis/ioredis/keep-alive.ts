import type { Redis } from 'ioredis';
import { time } from '../../../shared/time.js';
import { withTimeout } from '../../../shared/timeout.js';

/** How long a connection may be idle, in ms. The ioredis option `keepAlive` replaces the default. */
const IDLE_MS = { default: 30_000, min: 1_000, max: 7_200_000 };

/** The event that a connection emits before it's probed. */
export const IDLE = 'idle';

/**
 * Keeps a NAT, a load balancer or the server from dropping an idle connection, and replaces a connection that was
 * dropped anyway. TCP keep-alive alone isn't enough, because proxies and Redis count only commands as activity.
 *
 * While a dashboard page is open, a node with the dashboard module is never idle. If that node takes no locks, it stays
 * on a master that has become a replica, and the page misses the node.
 * @param limitMs how long the server may take to reply.
 * @param probeKey a key that never exists. The probe is then a write, which a master that has become a replica refuses.
 */
export function keepAlive(redis: Redis, limitMs: number, probeKey?: string): void {
  const idleMs = Math.min(IDLE_MS.max, Math.max(IDLE_MS.min, Number(redis.options.keepAlive) || IDLE_MS.default));
  // By default, ioredis 5 leaves TCP keep-alive to the system, which waits two hours.
  if (redis.options.keepAlive === 0) redis.options.keepAlive = idleMs;
  let timer: NodeJS.Timeout | undefined;
  let read = 0;
  const checkIdle = (): void => {
    const { stream } = redis;
    // A connection that is blocked in WAIT replies to nothing else.
    const isIdle = stream.bytesRead === read && redis.commandQueue?.peekFront?.()?.command?.name !== 'wait';
    read = stream.bytesRead;
    if (!isIdle) return;
    redis.emit(IDLE);
    // An error reply also proves that the connection is alive.
    const reply = touch(redis, probeKey).catch(() => undefined);
    withTimeout(reply, limitMs, () => new Error(`No response for ${limitMs} ms`)).catch((error: Error) =>
      stream.destroy(error),
    );
  };
  redis.on('ready', () => {
    time.clearInterval(timer);
    read = -1;
    timer = time.setInterval(checkIdle, idleMs / 2).unref();
  });
  redis.on('close', () => time.clearInterval(timer));
}

/** Sends a command that changes nothing. PING would need a permission that the locks don't. */
async function touch(redis: Redis, probeKey: string | undefined): Promise<unknown> {
  const subscriber = redis.condition?.subscriber;
  if (!subscriber) return probeKey === undefined ? redis.time() : redis.hdel(probeKey, 'idle');
  const [channel] = subscriber.channels('subscribe');
  return channel === undefined ? redis.ping() : redis.subscribe(channel);
}
