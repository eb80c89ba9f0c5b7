import type { Redis } from 'ioredis';
import type { LockStore } from 'nestjs-redis-lock/store';
import { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import { uniquePrefix } from '../../support/redis.js';
import { COMMAND_TIMEOUT_MS, World } from './world.js';

const FIELDS = `
local isShared = redis.call('TYPE', KEYS[1]).ok == 'zset'
local fields = isShared and redis.call('ZRANGE', KEYS[1], 0, -1) or redis.call('HKEYS', KEYS[1])
`;
/** Ends or deletes a lock, and says who was in it. */
const DELETE = `${FIELDS} redis.call('DEL', KEYS[1]) return fields`;
const EXPIRE = `${FIELDS}
if isShared then
  local time = redis.call('TIME')
  for _, name in ipairs(fields) do redis.call('ZADD', KEYS[1], time[1] * 1000 + math.ceil(time[2] / 1000), name) end
else
  redis.call('PEXPIRE', KEYS[1], 1)
end
return fields`;

/** One Redis, to which every client has connections of its own. */
export class RedisWorld extends World {
  private readonly prefix = uniquePrefix();

  constructor(
    private readonly url: string,
    /** The administrator's own connection. */
    private readonly redis: Redis,
  ) {
    super();
  }

  override async expire(key: string): Promise<number[]> {
    return tokensOf(await this.redis.eval(EXPIRE, 1, this.lock(key)));
  }

  override async deleteLock(key: string): Promise<number[]> {
    return tokensOf(await this.redis.eval(DELETE, 1, this.lock(key)));
  }

  override async deleteQueue(key: string): Promise<void> {
    await this.redis.del(`${this.lock(key)}:queue`);
  }

  override breakConnections(which: 'commands' | 'inboxes'): Promise<unknown> {
    const type = which === 'commands' ? 'normal' : 'pubsub';
    return this.redis.call('CLIENT', 'KILL', 'TYPE', type, 'SKIPME', 'yes');
  }

  override async flushScripts(): Promise<void> {
    await this.redis.script('FLUSH');
  }

  override async left(): Promise<string[]> {
    const fence = `${this.prefix}:fence`;
    return (await this.redis.keys(`${this.prefix}*`)).filter((key) => key !== fence);
  }

  protected override connect(): { store: LockStore; close(): Promise<void> } {
    const store = new RedisLockStore({
      connection: this.url,
      prefix: this.prefix,
      commandTimeoutMs: COMMAND_TIMEOUT_MS,
      warnings: { warn: () => undefined },
    });
    return { store, close: async () => store.close() };
  }

  protected override async end(): Promise<void> {
    await this.redis.del(`${this.prefix}:fence`);
  }

  private lock(key: string): string {
    return `${this.prefix}:{${key}}`;
  }
}

function tokensOf(fields: unknown): number[] {
  return (fields as string[]).flatMap((field) => Number(/\/(\d+)(?:\*\d+)?$/.exec(field)?.[1] ?? []) || []);
}
