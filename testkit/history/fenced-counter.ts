import { Redis } from 'ioredis';

/**
 * One counter per key, which rejects any token lower than the highest it has seen. Reads record the token too.
 * Otherwise a former holder's late write could land between the next holder's read and write.
 */
const SCRIPT = /* lua */ `
local counter, fence, value = KEYS[1], tonumber(ARGV[1]), ARGV[2]
if fence < tonumber(redis.call('HGET', counter, 'fence') or 0) then return false end
redis.call('HSET', counter, 'fence', ARGV[1])
if value then redis.call('HSET', counter, 'value', value) end
return tonumber(redis.call('HGET', counter, 'value') or 0)
`;

/** The name of the counter's Redis connection. */
export const COUNTER_CLIENT = 'counter';

export class FencedCounter {
  redis: Redis;

  constructor(url: string) {
    this.redis = new Redis(url, { connectionName: COUNTER_CLIENT, disconnectTimeout: 50 });
  }

  /** @returns undefined if the counter has seen a higher token */
  async read(key: string, token: number): Promise<number | undefined> {
    return this.#run(key, token);
  }

  async write(key: string, token: number, value: number): Promise<'accepted' | 'rejected'> {
    return (await this.#run(key, token, value)) === undefined ? 'rejected' : 'accepted';
  }

  /** Reads the value without a fencing check. */
  async value(key: string) {
    return Number(await this.redis.hget(`counter:${key}`, 'value'));
  }

  close() {
    this.redis.disconnect();
  }

  async #run(key: string, ...args: number[]) {
    const value = await this.redis.eval(SCRIPT, 1, `counter:${key}`, ...args);
    return value === null ? undefined : Number(value);
  }
}
