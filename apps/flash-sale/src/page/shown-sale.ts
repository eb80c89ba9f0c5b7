import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { AppConfig } from '../config/app-config.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { withTimeLimit } from '../outage/time-limit.js';
import { BooksService, type StoredSale } from '../queued/books.service.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';

const FIRST_VOUCHER = 1;

/**
 * Keeps the sale's page and the examples at `/api` on one voucher, so that an order shows on the page. That is the newest
 * voucher, except in the demo, whose bursts sell theirs out. There the examples keep the first voucher, and the page
 * shows it while it has the latest order.
 */
@Injectable()
export class ShownSale {
  constructor(
    @InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>,
    private readonly books: BooksService,
    private readonly config: AppConfig,
  ) {}

  /** Reads the page's sale, without a time limit. */
  async query(): Promise<StoredSale | undefined> {
    const showsFirst = this.config.DEMO_CONTROL_URL && (await this.queryLastOrdered()) === FIRST_VOUCHER;
    return this.books.queryNewest(showsFirst ? { id: FIRST_VOUCHER } : {});
  }

  /** The id of the examples' voucher. It is 1 if there is no voucher yet, or if the database doesn't answer. */
  async readExampleId(): Promise<number> {
    if (this.config.DEMO_CONTROL_URL) return FIRST_VOUCHER;
    const query = this.orders.manager.maximum(SeckillVoucher, 'id');
    return (await withTimeLimit(query).catch(() => null)) ?? FIRST_VOUCHER;
  }

  private async queryLastOrdered(): Promise<number | undefined> {
    const query = this.orders.createQueryBuilder().select('voucherId').orderBy('insertId', 'DESC').limit(1);
    return (await query.getRawOne<{ voucherId: number }>())?.voucherId;
  }
}
