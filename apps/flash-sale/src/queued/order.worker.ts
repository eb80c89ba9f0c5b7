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
 * Turns reservations into orders, on all nodes. It gives nothing back when it fails: it can't know whether its order was persisted, or will be by
 * another worker. That is for the reconciler.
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

  /** It waits for the lock in the queue, not here: orders whose locks a dead worker has left behind would take the places of others. */
  @Locked('order:<reservation.userId>:<reservation.voucherId>', { ttl: '5s', wait: 0 })
  async persist(reservation: Reservation): Promise<void> {
    try {
      await this.seckill.place({ ...reservation, fence: currentLock().fencingToken });
      return;
    } catch (error) {
      if (error instanceof RefusedException) throw new UnrecoverableError(error.message);
      if (!isDuplicateKey(error)) throw error;
    }
    // Either this order was decided before, or the user has another one.
    if (!(await this.orders.existsBy({ id: reservation.id }))) throw new UnrecoverableError(refusals.purchased);
  }
}
