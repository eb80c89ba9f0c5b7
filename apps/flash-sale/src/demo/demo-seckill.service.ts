import { Inject, Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { SaleSettings } from '../compat/sale-settings.js';
import { AppConfig } from '../config/app-config.js';
import { isDuplicateKey } from '../database/duplicate-key.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import { SeckillService, type NewOrder } from '../seckill/seckill.service.js';
import { StatsService } from './stats.service.js';

/**
 * Adds what a new app doesn't need: the switch `FLASH_SALE_SAFETY_NETS`, a count of the orders that the unique index
 * rejects, and order numbers for an upgraded database.
 */
@Injectable()
export class DemoSeckillService extends SeckillService {
  @Inject() private readonly config!: AppConfig;
  @Inject() private readonly stats!: StatsService;
  @Inject() private readonly settings!: SaleSettings;

  private get hasSafetyNets(): boolean {
    return this.config.FLASH_SALE_SAFETY_NETS !== 'off';
  }

  override async place(order: NewOrder): Promise<string> {
    // A queued order already has an id, and its worker handles duplicates.
    if (order.id !== undefined) return super.place(order);
    const id = await this.settings.nextOrderId();
    try {
      return await super.place({ ...order, id });
    } catch (error) {
      if (!isDuplicateKey(error)) throw error;
      if (!this.hasSafetyNets) return super.place({ ...order, id, guarded: null });
      this.stats.indexHits++;
      throw error;
    }
  }

  protected override async takeFromStock(tx: EntityManager, id: number): Promise<boolean> {
    if (this.hasSafetyNets) return super.takeFromStock(tx, id);
    const { affected } = await tx.decrement(SeckillVoucher, { id }, 'stock', 1);
    return affected === 1;
  }
}
