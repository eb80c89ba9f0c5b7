import type { Redis } from 'ioredis';
import { FencedError, fenceKey, LockUnavailableError, type LockHandle } from 'nestjs-redis-lock';

/**
 * KEYS: the stock, its fence. ARGV: the fence of 8073787 (ioredis would prefix it in KEYS), fencing token, new stock.
 * Returns nothing, or the content of the fence that rejects the write.
 */
const SET = /* lua */ `
for _, fence in ipairs({ KEYS[2], ARGV[1] }) do
  local highest = redis.call('GET', fence)
  if highest and (tonumber(highest) or math.huge) > tonumber(ARGV[2]) then return highest end
end
redis.call('MSET', KEYS[1], ARGV[3], KEYS[2], ARGV[2], ARGV[1], ARGV[2])`;

/**
 * `fencedSet` with two fences; in your own app, use `fencedSet`. 8073787 keeps the token in `{<prefix>:product:1}:fence`
 * and 8f68022 in `<prefix>:{product:1}:fence`, so a write has to check and raise both in one step.
 */
export async function fencedSetStock(redis: Redis, key: string, stock: number, lock: LockHandle): Promise<void> {
  const oldFence = fenceKey(`${redis.options.keyPrefix}${key}`);
  const highest = await redis.eval(SET, 2, key, fenceKey(key), oldFence, lock.fencingToken, stock);
  if (highest === null) return;
  if (Number(highest) > 0) throw new FencedError(key, lock.fencingToken, Number(highest));
  throw new LockUnavailableError(key, 'its fence in Redis holds no fencing token; delete the fence', {
    retryable: false,
    mayHaveRun: false,
  });
}
