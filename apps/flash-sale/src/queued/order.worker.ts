import { OnWorkerEvent, Processor, WorkerHost } from '@nestjs/bullmq';
import { Logger } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { DelayedError, UnrecoverableError, type Job } from 'bullmq';
import { currentLock, isLockError, Locked } from 'nestjs-redis-lock';
import { Repository } from 'typeorm';
import { isDuplicateKey } from '../database/duplicate-key.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { RefusedException, refusals } from '../seckill/refusal.js';
import { SeckillService } from '../seckill/seckill.service.js';
import { ORDERS, TRY_LATER } from './orders.queue.js';
import type { Reservation } from './reservation.js';
import { Reservations } from './reservations.js';

/**
 * Turns reservations into orders, on every node. A failed job returns no stock, because the worker can't know whether
 * the order was persisted or another worker will persist it. The reconciler decides that.
 */
@Processor(ORDERS, { concurrency: 10, lockDuration: 10_000, stalledInterval: 5_000, maxStalledCount: 100 })
export class OrderWorker extends WorkerHost {
  private readonly logger = new Logger(OrderWorker.name);

  constructor(
    @InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>,
    private readonly seckill: SeckillService,
    private readonly reservations: Reservations,
  ) {
    super();
  }

  override async process(job: Job<Reservation>, token?: string): Promise<void> {
    try {
      await this.persist(job.data);
    } catch (error) {
      if (!isLockError(error) || !TRY_LATER.has(error.code)) throw error;
      await job.moveToDelayed(Date.now() + 1_000, token);
      throw new DelayedError();
    }
    await this.reservations.settle(job.data.id);
  }

  @OnWorkerEvent('error')
  onError({ message }: Error): void {
    this.logger.warn(message);
  }

  /**
   * With `wait: 0`, a job waits for a busy lock in the queue. Otherwise, jobs whose locks a dead worker left behind
   * would occupy the slots of other jobs.
   */
  @Locked('order:<reservation.userId>:<reservation.voucherId>', { ttl: '5s', wait: 0 })
  async persist(reservation: Reservation): Promise<void> {
    try {
      await this.seckill.place({ ...reservation, fence: currentLock().fencingToken });
      return;
    } catch (error) {
      if (error instanceof RefusedException) throw new UnrecoverableError(error.message);
      if (!isDuplicateKey(error)) throw error;
    }
    // Either this order was already persisted or refused, or the user has another order.
    if (!(await this.orders.existsBy({ id: reservation.id }))) throw new UnrecoverableError(refusals.purchased);
  }
}
