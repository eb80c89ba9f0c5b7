import { Injectable, Logger } from '@nestjs/common';
import { ReplyError } from 'ioredis';
import type { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import type { Refusal } from '../seckill/refusal.js';
import { SaleRedis } from './sale-redis.js';

export type ReserveResult =
  | { readonly outcome: 'reserved'; readonly orderId: string }
  /** `purchased` has the order that the user has already. */
  | { readonly outcome: Refusal; readonly orderId?: string }
  | { readonly outcome: 'closed' };

/** What a gate starts with. */
export interface GateState {
  readonly voucher: SeckillVoucher;
  /** What is neither sold nor reserved. */
  readonly stock: number;
  /** Everybody who has an order or a reservation, and its id. */
  readonly buyers: ReadonlyMap<number, string>;
  /** Reservations that have become an order or a refusal. */
  readonly settled: readonly string[];
}

const BUYERS_PER_BATCH = 1_000;

/**
 * Decides in Redis alone who gets a voucher, so that the database sees only those who do. It gives out what the database has in stock, and
 * counts by itself from then on.
 */
@Injectable()
export class Gate {
  private readonly logger = new Logger(Gate.name);

  constructor(private readonly redis: SaleRedis) {}

  async reserve(voucherId: number, userId: number): Promise<ReserveResult> {
    const { client, runId } = this.redis;
    const keys = [
      this.gateKey(voucherId),
      this.buyersKey(voucherId),
      this.redis.key('reserved'),
      this.redis.key('outbox'),
    ];
    try {
      const [outcome, orderId] = await client.reserveOrder(...keys, voucherId, userId, runId);
      return { outcome, orderId } as ReserveResult;
    } catch (error) {
      // Without Redis nothing is sold. If it has sold before it went away, the user's next click finds the order.
      if (error instanceof ReplyError) this.logger.warn(error);
      return { outcome: 'closed' };
    }
  }

  /** What it still gives out; undefined while it is closed. */
  async readStock({ id, total, begin, end }: SeckillVoucher): Promise<number | undefined> {
    const [stock, ...state] = await this.redis.client.hmget(
      this.gateKey(id),
      'stock',
      'server',
      'total',
      'begin',
      'end',
    );
    // Closed is also what was opened by a server that is gone, or for other terms than those of today.
    const open = [this.redis.runId, total, begin.getTime(), end.getTime()].map(String);
    return open.every((value, index) => value === state[index]) ? Number(stock) : undefined;
  }

  /** The vouchers that may have a gate. */
  async listVoucherIds(): Promise<number[]> {
    return (await this.redis.client.smembers(this.redis.key('gates'))).map(Number);
  }

  /** Leaves no more than the database has, without closing. */
  async lowerStock(voucher: SeckillVoucher, fencingToken: number): Promise<void> {
    await this.redis.client.lowerGate(this.gateKey(voucher.id), fencingToken, voucher.stock);
  }

  /** Forgets the gate of a voucher that is gone. */
  async remove(voucherId: number): Promise<void> {
    const { client } = this.redis;
    await client.del(this.gateKey(voucherId), this.buyersKey(voucherId));
    await client.srem(this.redis.key('gates'), voucherId);
  }

  /** @returns false if somebody with a newer fencing token was here, or we don't know yet which server this is */
  async close(voucherId: number, fencingToken: number): Promise<boolean> {
    const { client, runId } = this.redis;
    return runId !== '' && (await client.closeGate(this.gateKey(voucherId), fencingToken, runId)) === 1;
  }

  /** Opens what the same fencing token has closed; otherwise it does nothing. */
  async open({ voucher, stock, buyers, settled }: GateState, fencingToken: number): Promise<void> {
    const { id, total, begin, end } = voucher;
    const newBuyers = this.redis.key(`buyers:${id}:${fencingToken}`);
    const fields = [...buyers].flat();
    for (let from = 0; from < fields.length; from += 2 * BUYERS_PER_BATCH) {
      const batch = fields.slice(from, from + 2 * BUYERS_PER_BATCH);
      await this.redis.client
        .multi()
        .hset(newBuyers, ...batch)
        .expire(newBuyers, 60)
        .exec();
    }
    const shared = ['reserved', 'outbox', 'gates'].map((name) => this.redis.key(name));
    const keys = [this.gateKey(id), this.buyersKey(id), newBuyers, ...shared];
    const terms = [id, total, begin.getTime(), end.getTime(), stock];
    await this.redis.client.openGate(...keys, fencingToken, ...terms, ...settled);
  }

  private gateKey(voucherId: number): string {
    return this.redis.key(`gate:${voucherId}`);
  }

  private buyersKey(voucherId: number): string {
    return this.redis.key(`buyers:${voucherId}`);
  }
}
