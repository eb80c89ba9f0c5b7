import type { LockStore } from 'nestjs-redis-lock/store';
import { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import { uniquePrefix } from '../../support/servers/redis.js';

export function redisStore(connection: string): LockStore {
  return new RedisLockStore({
    connection,
    prefix: uniquePrefix(),
    commandTimeoutMs: 10_000,
    warnings: { warn: () => {} },
  });
}
