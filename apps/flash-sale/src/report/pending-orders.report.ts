import { Injectable } from '@nestjs/common';
import { Cron, CronExpression } from '@nestjs/schedule';
import { InjectRepository } from '@nestjs/typeorm';
import { Redis } from 'ioredis';
import { CronLocked, currentLock, fencedSet, LockService } from 'nestjs-redis-lock';
import { Repository } from 'typeorm';
import { AppConfig } from '../config/app-config.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { withTimeLimit } from '../outage/time-limit.js';
import type { ReportDto } from './report.dto.js';

/** Counts the pending orders. Every node schedules this task, one node runs each tick, and all can read the report. */
@Injectable()
export class PendingOrdersReport {
  constructor(
    @InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>,
    private readonly redis: Redis,
    private readonly config: AppConfig,
    protected readonly locks: LockService,
  ) {}

  /**
   * Runs every second, so that you can watch it; a run takes a few ms. With `attempts`, a tick may run twice. That is
   * safe here, because each run replaces the whole report with a fenced write. If you copy `catchUp` and `attempts`,
   * make your own task safe to repeat too.
   */
  @Cron(CronExpression.EVERY_SECOND)
  @CronLocked('pending-orders', { ttl: '10s', maxHold: '1m', catchUp: '1m', attempts: 3 })
  async write(): Promise<ReportDto | undefined> {
    return this.countAndSave();
  }

  /** Writes a report outside the schedule. Returns undefined if a run is in progress on any node. */
  async writeNow(): Promise<ReportDto | undefined> {
    const result = await this.locks.runTask('pending-orders');
    return result.ran ? (result.value as ReportDto) : undefined;
  }

  async last(): Promise<ReportDto | undefined> {
    const report = await withTimeLimit(this.redis.get('pending-orders'));
    return report === null ? undefined : (JSON.parse(report) as ReportDto);
  }

  protected async countAndSave(): Promise<ReportDto> {
    const pendingOrders = await this.orders.countBy({ status: 'pending' });
    const report: ReportDto = { pendingOrders, at: Date.now(), node: this.config.NODE_NAME };
    await fencedSet(this.redis, 'pending-orders', JSON.stringify(report), currentLock());
    return report;
  }
}
