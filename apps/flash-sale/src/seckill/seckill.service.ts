import { Injectable, NotFoundException } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { DataSource, MoreThan, Repository, type EntityManager } from 'typeorm';
import { isDuplicateKey } from '../database/duplicate-key.js';
import { StatsService } from '../demo/stats.service.js';
import { SaleSettings } from '../compat/sale-settings.js';
import { AppConfig } from '../config/app-config.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { RefusedException } from './refusal.js';
import { SeckillVoucher } from './seckill-voucher.entity.js';

export interface Purchase {
  readonly orderId: string;
  readonly status: 'success';
}

/** The sale itself. It takes no lock: its callers guard it. */
@Injectable()
export class SeckillService {
  private readonly safetyNets: boolean;

  constructor(
    @InjectRepository(SeckillVoucher) private readonly vouchers: Repository<SeckillVoucher>,
    @InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>,
    private readonly dataSource: DataSource,
    private readonly stats: StatsService,
    private readonly settings: SaleSettings,
    config: AppConfig,
  ) {
    this.safetyNets = config.FLASH_SALE_SAFETY_NETS !== 'off';
  }

  /**
   * One order a user: that is what a lock per user and voucher around this method guards, because between "has no order" and the new
   * order there is time for another request of that user. The stock is shared by all users, so that lock does not guard it; see `takeFromStock`.
   */
  async buy(userId: number, voucherId: number): Promise<Purchase> {
    const voucher = await this.findOnSale(voucherId);
    if (await this.orders.existsBy({ buyerId: String(userId), voucherId })) throw new RefusedException('purchased');
    if (voucher.stock < 1) throw new RefusedException('soldOut');
    const order = { id: await this.settings.nextOrderId(), userId, voucherId };
    try {
      return { orderId: await this.place(order), status: 'success' };
    } catch (error) {
      if (!isDuplicateKey(error)) throw error;
      if (!this.safetyNets) return { orderId: await this.place({ ...order, guarded: null }), status: 'success' };
      this.stats.indexHits++;
      throw new RefusedException('purchased');
    }
  }

  /** Throws what to answer if a voucher is not on sale now. */
  async findOnSale(id: number): Promise<SeckillVoucher> {
    const voucher = await this.vouchers.findOneBy({ id });
    if (!voucher) throw new NotFoundException('No such voucher');
    const now = new Date();
    if (now < voucher.begin) throw new RefusedException('early');
    if (now >= voucher.end) throw new RefusedException('late');
    return voucher;
  }

  /**
   * Takes one from the stock and writes the order, or neither.
   *
   * @returns the order's id
   */
  async place(order: Pick<VoucherOrder, 'userId' | 'voucherId'> & Partial<VoucherOrder>): Promise<string> {
    return this.dataSource.transaction('READ COMMITTED', async (tx) => {
      if (!(await this.takeFromStock(tx, order.voucherId))) throw new RefusedException('soldOut');
      const { identifiers } = await tx.insert(VoucherOrder, order);
      return String(identifiers[0]?.id);
    });
  }

  /** A single statement, which cannot go below zero while the safety nets are on. */
  private async takeFromStock(tx: EntityManager, id: number): Promise<boolean> {
    const inStock = this.safetyNets ? { stock: MoreThan(0) } : {};
    const { affected } = await tx.decrement(SeckillVoucher, { id, ...inStock }, 'stock', 1);
    return affected === 1;
  }
}
