import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Redis } from 'ioredis';
import { currentLock, fencedSet, Locked } from 'nestjs-redis-lock';
import { Repository } from 'typeorm';
import { withTimeLimit } from '../outage/time-limit.js';
import type { CatalogueItemDto } from './catalogue.dto.js';
import { Product } from './product.entity.js';

/**
 * Products are in the database and their prices in Redis. The lock keeps readers out while both are replaced, but can't
 * make the two writes atomic: if the commit fails, the prices are wrong until the PUT is repeated.
 */
@Injectable()
export class CatalogueService {
  constructor(
    @InjectRepository(Product) private readonly products: Repository<Product>,
    private readonly redis: Redis,
  ) {}

  /** Readers wait only for a writer, not for each other. */
  @Locked('catalogue', { mode: 'read' })
  async read(): Promise<CatalogueItemDto[]> {
    const products = await withTimeLimit(this.products.find({ order: { id: 'ASC' } }));
    const prices = JSON.parse((await withTimeLimit(this.redis.get('prices'))) ?? '{}') as Record<number, number>;
    return products.flatMap(({ id, name }) => {
      const cents = prices[id];
      return cents === undefined ? [] : [{ id, name, cents }];
    });
  }

  @Locked('catalogue', { mode: 'write', wait: '30s' })
  async replace(items: CatalogueItemDto[]): Promise<void> {
    const prices = Object.fromEntries(items.map(({ id, cents }) => [id, cents]));
    await this.products.manager.transaction(async (tx) => {
      await tx.deleteAll(Product);
      await tx.insert(Product, items);
      // This comes last. It throws if a later writer has already written, which rolls the transaction back.
      await fencedSet(this.redis, 'prices', JSON.stringify(prices), currentLock());
    });
  }
}
