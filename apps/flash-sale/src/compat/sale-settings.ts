import { Injectable, type OnModuleInit } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { AppConfig } from '../config/app-config.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import { inTimeZone } from './time-zone.js';

/**
 * The first release has numbered orders and local sale times; later releases have UUIDs and UTC. No single format suits
 * the clients of both, so a database keeps the formats of the release that created it.
 */
@Injectable()
export class SaleSettings implements OnModuleInit {
  hasNumberedOrders = false;

  constructor(
    private readonly dataSource: DataSource,
    private readonly config: AppConfig,
  ) {}

  async onModuleInit(): Promise<void> {
    const [{ orderIds = 'uuid', timeZone = 'UTC' } = {}] = await this.dataSource.query<Record<string, string>[]>(
      'SELECT orderIds, timeZone FROM sale_settings',
    );
    this.hasNumberedOrders = (this.config.ORDER_IDS ?? orderIds) === 'number';
    if (timeZone === 'UTC') return;
    const toInstant = inTimeZone(timeZone);
    this.dataSource.subscribers.push({
      listenTo: () => SeckillVoucher,
      afterLoad: (voucher: Partial<SeckillVoucher>): void => {
        voucher.begin &&= toInstant(voucher.begin);
        voucher.end &&= toInstant(voucher.end);
      },
    });
  }

  /** The next order number, or undefined if orders get UUIDs. */
  async nextOrderId(): Promise<string | undefined> {
    if (!this.hasNumberedOrders) return undefined;
    const { insertId } = await this.dataSource.query<{ insertId: number }>('INSERT INTO order_number VALUES ()');
    return String(insertId);
  }
}
