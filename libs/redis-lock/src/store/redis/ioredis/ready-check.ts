import type { Redis } from 'ioredis';
import { isRefusal } from '../errors/redis-errors.js';

type Callback = (error: Error | null | undefined, reply?: string) => void;

const runIds = new WeakMap<object, string | undefined>();

/** The `run_id` of the server at the connection's current socket, if it has reported one. */
export function runIdOf(redis: Redis): string | undefined {
  return runIds.get(redis.stream);
}

/**
 * Lets a connection become ready even if its server refuses INFO. ioredis sends INFO first, and drops the connection if
 * the command is unknown. The replacement passes on only the role, by which ioredis recognizes a Sentinel's master;
 * `sendHandshake` finds out whether the server is still loading its data.
 */
export function relaxReadyCheck(redis: Redis): void {
  const info = async (callback: Callback): Promise<unknown> =>
    redis.call('info', (error, reply) => {
      runIds.set(redis.stream, /^run_id:(\w+)/m.exec(String(reply))?.[1]);
      if (error && !isRefusal(error)) callback(error);
      else callback(null, /^role:.*$/m.exec(String(reply))?.[0] ?? '');
    });
  redis.info = info as unknown as Redis['info'];
}
