import { BadRequestException, Injectable } from '@nestjs/common';
import { Redis } from 'ioredis';
import type { LockHandle } from 'nestjs-redis-lock';
import { fencedSetStock } from '../compat/fenced-stock.js';

/** Stock that is kept in Redis, in `<prefix>:product:<id>`; a product that is not there has none. */
@Injectable()
export class StockService {
  constructor(private readonly redis: Redis) {}

  /**
   * Gives back the stock that is left. What was read is written under the lock, and rejected once a later holder has
   * written.
   */
  async deduct(productId: number, quantity: number, lock: LockHandle): Promise<number> {
    const product = `product:${productId}`;
    const left = Number(await this.redis.get(product)) - quantity;
    if (left < 0) throw new BadRequestException('Insufficient stock');
    await fencedSetStock(this.redis, product, left, lock);
    return left;
  }
}
