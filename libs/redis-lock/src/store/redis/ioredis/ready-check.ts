import type { Redis } from 'ioredis';
import { isRefusal } from '../errors/redis-errors.js';

type Callback = (error: Error | null | undefined, reply?: string) => void;

/**
 * Lets a connection become ready even if its server refuses INFO. ioredis sends INFO first, and drops the connection if
 * the command is unknown. The replacement passes on only the role, by which ioredis recognizes a Sentinel's master;
 * `sendHandshake` finds out whether the server is still loading its data.
 */
export function relaxReadyCheck(redis: Redis): void {
  const info = async (callback: Callback): Promise<unknown> =>
    redis.call('info', 'replication', (error, reply) => {
      if (error && !isRefusal(error)) callback(error);
      else callback(null, /^role:.*$/m.exec(String(reply))?.[0] ?? '');
    });
  redis.info = info as unknown as Redis['info'];
}
