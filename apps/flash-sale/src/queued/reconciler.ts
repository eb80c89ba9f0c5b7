import { InjectQueue } from '@nestjs/bullmq';
import { Injectable } from '@nestjs/common';
import { Cron, CronExpression } from '@nestjs/schedule';
import { InjectRepository } from '@nestjs/typeorm';
import type { JobType } from 'bullmq';
import { CronLocked, currentLock } from 'nestjs-redis-lock';
import { In, IsNull, MoreThan, Not, Repository } from 'typeorm';
import { isDuplicateKey } from '../database/duplicate-key.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { refusals } from '../seckill/refusal.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import { Gate } from './gate.js';
import { ORDERS, type OrdersQueue } from './orders.queue.js';
import { parseReservation, type Reservation } from './reservation.js';
import { Reservations } from './reservations.js';

const DAY = 86_400_000;
/** A reservation should have become an order by this age. */
const OVERDUE_MS = 30_000;
const BATCH_SIZE = 100;
/** How many orders the queue may have persisted since one that the gate has missed. */
const NEWER_ORDERS = 1_000;
const UNFINISHED: JobType[] = ['wait', 'active', 'delayed', 'prioritized'];

/**
 * Keeps the gate, the queue and the database consistent, on one node at a time. Only this class cancels reservations.
 * It refuses an order once its job has failed for good, and stores the refusal under the order's id, so that a late
 * worker can no longer persist the order.
 */
@Injectable()
export class Reconciler {
  constructor(
    @InjectRepository(SeckillVoucher) private readonly vouchers: Repository<SeckillVoucher>,
    @InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>,
    @InjectQueue(ORDERS) private readonly queue: OrdersQueue,
    private readonly gate: Gate,
    private readonly reservations: Reservations,
  ) {}

  @Cron(CronExpression.EVERY_SECOND)
  @CronLocked('reconcile-sale', { ttl: '3s', maxHold: '1m' })
  async reconcile(): Promise<void> {
    const { fencingToken } = currentLock();
    await this.refuseFailed(fencingToken);
    await this.moveOverdue();
    const known = await this.gate.listVoucherIds();
    const vouchers = await this.vouchers.findBy([{ end: MoreThan(new Date(Date.now() - DAY)) }, { id: In(known) }]);
    const closed: SeckillVoucher[] = [];
    const selling: number[] = [];
    for (const voucher of vouchers) {
      const gateStock = await this.gate.readStock(voucher);
      if (gateStock === undefined) closed.push(voucher);
      else if (gateStock > 0) selling.push(voucher.id);
      // Vouchers are also sold without the gate: through another route, or by a worker whose job Redis has lost.
      if (gateStock !== undefined && gateStock > voucher.stock) await this.gate.lowerStock(voucher, fencingToken);
    }
    // First, because a closed gate turns everyone away.
    await this.openGates(closed, fencingToken);
    await this.addMissingBuyers(selling, fencingToken);
    const existing = new Set(vouchers.map(({ id }) => id));
    for (const id of known) if (!existing.has(id)) await this.gate.remove(id);
  }

  /** Closes the gate too. Reopening it from the database returns the stock and lets the user buy again. */
  private async refuseFailed(fence: number): Promise<void> {
    for (const job of await this.queue.getFailed(0, BATCH_SIZE - 1)) {
      const known = Object.values<string>(refusals).includes(job.failedReason);
      await this.refuse(job.data, known ? job.failedReason : 'It could not be processed', fence);
      if (!(await this.gate.close(job.data.voucherId, fence))) return;
      await this.reservations.settle(job.data.id);
      await job.remove();
    }
  }

  private async refuse(reservation: Reservation, reason: string, fence: number): Promise<void> {
    try {
      await this.orders.insert({ ...reservation, status: 'refused', reason, fence });
    } catch (error) {
      // The order was already refused, or it was persisted although its worker received no reply.
      if (!isDuplicateKey(error)) throw error;
    }
  }

  /** Requeues reservations whose jobs were lost. If the order is already persisted, the worker just settles it. */
  private async moveOverdue(): Promise<void> {
    for (const id of await this.reservations.listOlderThan(OVERDUE_MS, BATCH_SIZE)) {
      if (!(await this.queue.getJob(id))) await this.reservations.returnToOutbox(id);
    }
  }

  /**
   * Compares buyers, because the stock hides an order while reservations are on their way to the database. All gates
   * share one count in Redis and one in the database, since each handles the whole backlog of reservations.
   */
  private async addMissingBuyers(voucherIds: number[], fence: number): Promise<void> {
    if (voucherIds.length === 0) return;
    const { reserved, known } = await this.gate.countBuyers(voucherIds);
    // Counts users, as the gate does: one user may have two orders, or an order and a reservation.
    const holders = new Map(reserved.map(({ voucherId, userId }) => [`${voucherId}-${userId}`, voucherId]));
    const holdersByVoucher = Map.groupBy(holders.values(), (voucherId) => voucherId);
    const counts = await this.orders
      .createQueryBuilder()
      .select(['voucherId', 'COUNT(DISTINCT buyerId) AS buyers'])
      .where({ voucherId: In(voucherIds) })
      .andWhere(holders.size > 0 ? "CONCAT(voucherId, '-', buyerId) NOT IN (:...holders)" : 'TRUE')
      .setParameter('holders', [...holders.keys()])
      .groupBy('voucherId')
      .getRawMany<{ voucherId: number; buyers: string }>();
    for (const { voucherId, buyers } of counts) {
      const expected = Number(buyers) + (holdersByVoucher.get(voucherId)?.length ?? 0);
      const missing = expected - (known.get(voucherId) ?? 0);
      if (missing > 0) await this.addNewestBuyers(voucherId, missing + NEWER_ORDERS, expected, fence);
    }
  }

  /** Reads further back only while the gate knows too few buyers, because a long sale has too many orders to reload. */
  private async addNewestBuyers(voucherId: number, limit: number, expected: number, fence: number): Promise<void> {
    const orders = await this.orders
      .createQueryBuilder()
      .select(['id', 'userId'])
      .where({ voucherId, buyerId: Not(IsNull()) })
      .orderBy('insertId', 'DESC')
      .limit(limit)
      .getRawMany<{ id: string; userId: string }>();
    const buyers = new Map(orders.map(({ userId, id }) => [Number(userId), id]));
    const known = await this.gate.addBuyers(voucherId, buyers, fence);
    if (known >= expected) return;
    if (known > 0 && orders.length === limit) await this.addNewestBuyers(voucherId, limit * 10, expected, fence);
    // Redis has lost the gate's buyers. Without a rebuild, every tick would read the orders again.
    else await this.gate.close(voucherId, fence);
  }

  /** Closes the gates first, because anything sold during the count would be sold twice. */
  private async openGates(vouchers: SeckillVoucher[], fence: number): Promise<void> {
    const closed: number[] = [];
    for (const { id } of vouchers) if (await this.gate.close(id, fence)) closed.push(id);
    if (closed.length === 0) return;
    const jobs = await this.queue.getJobs(UNFINISHED);
    const reserved = new Set([...(await this.reservations.list()), ...jobs.map(({ data }) => data.id)]);
    const all = [...reserved].map(parseReservation);
    for (const id of closed) await this.openGate(id, all, fence);
  }

  private async openGate(voucherId: number, all: Reservation[], fence: number): Promise<void> {
    const reserved = all.filter((reservation) => reservation.voucherId === voucherId);
    // Reads the stock and the orders from one snapshot, so that no voucher is counted twice.
    const [voucher, orders] = await this.orders.manager.transaction('REPEATABLE READ', async (tx) => [
      await tx.findOneByOrFail(SeckillVoucher, { id: voucherId }),
      await tx.findBy(VoucherOrder, { voucherId }),
    ]);
    const decided = new Set(orders.map(({ id }) => id));
    const pending = reserved.filter(({ id }) => !decided.has(id));
    const buyers = [...orders.filter(({ status }) => status !== 'refused'), ...pending];
    await this.gate.open(
      {
        voucher,
        stock: Math.max(0, voucher.stock - pending.length),
        buyers: new Map(buyers.map(({ userId, id }) => [userId, id])),
        settled: reserved.map(({ id }) => id).filter((id) => decided.has(id)),
      },
      fence,
    );
  }
}
