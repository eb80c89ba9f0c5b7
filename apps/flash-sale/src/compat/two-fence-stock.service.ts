import { Injectable } from '@nestjs/common';
import { currentLock, FencedError, fenceKey, LockUnavailableError } from 'nestjs-redis-lock';
import { StockService } from '../stock/stock.service.js';

/**
 * KEYS: the stock, its fence.
 * ARGV: the first release's fence (ioredis would prefix it in KEYS), fencing token, new stock.
 * Returns nothing, or the content of the fence that rejects the write.
 */
const SET = /* lua */ `
for _, fence in ipairs({ KEYS[2], ARGV[1] }) do
  local highest = redis.call('GET', fence)
  if highest and (tonumber(highest) or math.huge) > tonumber(ARGV[2]) then return highest end
end
redis.call('MSET', KEYS[1], ARGV[3], KEYS[2], ARGV[2], ARGV[1], ARGV[2])`;

/**
 * Fences the stock against the nodes of every release. The first release keeps the token in
 * `{<prefix>:product:1}:fence`, and the second in `<prefix>:{product:1}:fence`. A write must check and raise both in
 * one step: if `fencedSet` handled one and a second command the other, a node that paused between the two could
 * overwrite a later holder's stock.
 */
@Injectable()
export class TwoFenceStockService extends StockService {
  protected override async save(key: string, stock: number): Promise<void> {
    const { fencingToken } = currentLock();
    const oldFence = fenceKey(`${this.redis.options.keyPrefix}${key}`);
    const highest = await this.redis.eval(SET, 2, key, fenceKey(key), oldFence, fencingToken, stock);
    if (highest === null) return;
    if (Number(highest) > 0) throw new FencedError(key, fencingToken, Number(highest));
    throw new LockUnavailableError(key, 'its fence in Redis holds no fencing token; delete the fence', {
      retryable: false,
      mayHaveRun: false,
    });
  }
}
