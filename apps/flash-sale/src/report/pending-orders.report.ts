import { Injectable } from '@nestjs/common';
import { Cron, CronExpression } from '@nestjs/schedule';
import { InjectRepository } from '@nestjs/typeorm';
import { Redis } from 'ioredis';
import { CronLocked, currentLock, currentTask, fencedSet, LockService } from 'nestjs-redis-lock';
import { Repository } from 'typeorm';
import { StatsService } from '../demo/stats.service.js';
import { AppConfig } from '../config/app-config.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import type { ReportDto } from './report.dto.js';

/** Counts the orders that wait to be processed. Every node has this job, one of them runs it, and all of them can read its report. */
@Injectable()
export class PendingOrdersReport {
  constructor(
    @InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>,
    private readonly redis: Redis,
    private readonly config: AppConfig,
    private readonly stats: StatsService,
    private readonly locks: LockService,
  ) {
    locks.events.on('skipped', ({ key }) => {
      if (key === 'scheduler:pending-orders') this.stats.recordFiring({ ran: false });
    });
  }

  /**
   * Every second, so that a minute of watching shows something: the job takes a few ms, and one node runs it.
   * With `attempts`, a tick may run twice. That is safe here: a run replaces the whole report, and the write is fenced.
   */
  @Cron(CronExpression.EVERY_SECOND)
  @CronLocked('pending-orders', { ttl: '10s', maxHold: '1m', catchUp: '1m', attempts: 3 })
  async write(): Promise<ReportDto | undefined> {
    const { tick, attempt } = currentTask();
    const firing = this.stats.recordFiring({ ran: true, tick, attempt, done: false });
    const pendingOrders = await this.orders.countBy({ status: 'pending' });
    const report: ReportDto = { pendingOrders, at: Date.now(), node: this.config.NODE_NAME };
    await fencedSet(this.redis, 'pending-orders', JSON.stringify(report), currentLock());
    firing.done = true;
    return report;
  }

  /** Writes a report outside the schedule. Returns undefined if a run is in progress on any node. */
  async writeNow(): Promise<ReportDto | undefined> {
    const result = await this.locks.runTask('pending-orders');
    return result.ran ? (result.value as ReportDto) : undefined;
  }

  async last(): Promise<ReportDto | undefined> {
    const report = await this.redis.get('pending-orders');
    return report === null ? undefined : (JSON.parse(report) as ReportDto);
  }
}
