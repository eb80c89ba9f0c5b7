import { Injectable, Logger } from '@nestjs/common';
import { ReplyError } from 'ioredis';
import type { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import type { Refusal } from '../seckill/refusal.js';
import { parseReservation, type Reservation } from './reservation.js';
import { SaleRedis } from './sale-redis.js';

export type ReserveResult =
  | { readonly outcome: 'reserved'; readonly orderId: string }
  /** With `purchased`, `orderId` is the user's existing order. */
  | { readonly outcome: Refusal; readonly orderId?: string }
  | { readonly outcome: 'closed' }
  /** Redis didn't reply. If the script ran, the user's next click finds the order. */
  | { readonly outcome: 'unknown' };

/** The id of each user's order or reservation. */
type Buyers = ReadonlyMap<number, string>;

/** The state with which a gate opens. */
export interface GateState {
  readonly voucher: SeckillVoucher;
  /** The vouchers that are neither sold nor reserved. */
  readonly stock: number;
  readonly buyers: Buyers;
  /** Reservations that have become an order or a refusal. */
  readonly settled: readonly string[];
}

const BUYERS_PER_BATCH = 1_000;

/** Yields the arguments of one HSET after another. */
function* inBatches(buyers: Buyers): Generator<(number | string)[]> {
  const fields = [...buyers].flat();
  for (let from = 0; from < fields.length; from += 2 * BUYERS_PER_BATCH) {
    yield fields.slice(from, from + 2 * BUYERS_PER_BATCH);
  }
}

/**
 * Decides in Redis alone which users get a voucher, so that only their requests reach the database. A gate opens with
 * the stock from the database, and then keeps its own count.
 */
@Injectable()
export class Gate {
  private readonly logger = new Logger(Gate.name);

  constructor(private readonly redis: SaleRedis) {}

  async reserve(voucherId: number, userId: number): Promise<ReserveResult> {
    const { client, runId } = this.redis;
    if (runId === '') return { outcome: 'closed' };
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
      if (!(error instanceof ReplyError)) return { outcome: 'unknown' };
      this.logger.warn(error);
      return { outcome: 'closed' };
    }
  }

  /** Returns how many vouchers the gate can still sell, or undefined while it is closed. */
  async readStock({ id, total, begin, end }: SeckillVoucher): Promise<number | undefined> {
    const [stock, ...state] = await this.redis.client.hmget(
      this.gateKey(id),
      'stock',
      'server',
      'total',
      'begin',
      'end',
    );
    // A gate also counts as closed if it was opened on another server, or before the voucher's terms changed.
    const open = [this.redis.runId, total, begin.getTime(), end.getTime()].map(String);
    return open.every((value, index) => value === state[index]) ? Number(stock) : undefined;
  }

  /** The vouchers that may have a gate. */
  async listVoucherIds(): Promise<number[]> {
    return (await this.redis.client.smembers(this.redis.key('gates'))).map(Number);
  }

  /** Lowers the gate's stock to the database's, without closing the gate. */
  async lowerStock(voucher: SeckillVoucher, fencingToken: number): Promise<void> {
    await this.redis.client.lowerGate(this.gateKey(voucher.id), fencingToken, voucher.stock);
  }

  /** Returns all reservations, and for each voucher how many buyers its gate knows, with a reservation or an order. */
  async countBuyers(voucherIds: number[]): Promise<{ reserved: Reservation[]; known: Map<number, number> }> {
    const keys = [this.redis.key('reserved'), ...voucherIds.map((id) => this.buyersKey(id))];
    const [reserved, counts] = await this.redis.client.countBuyers(keys.length, keys);
    const known = new Map(voucherIds.map((id, i) => [id, counts[i] ?? 0]));
    return { reserved: reserved.map(parseReservation), known };
  }

  /** Makes the gate refuse these users, without closing it. Returns how many buyers it knows, or 0 if it took none. */
  async addBuyers(voucherId: number, buyers: Buyers, fencingToken: number): Promise<number> {
    const keys = [this.gateKey(voucherId), this.buyersKey(voucherId)];
    let known = 0;
    for (const batch of inBatches(buyers)) known = await this.redis.client.addBuyers(...keys, fencingToken, ...batch);
    return known;
  }

  /** Removes the gate of a deleted voucher. */
  async remove(voucherId: number): Promise<void> {
    const { client } = this.redis;
    await client.del(this.gateKey(voucherId), this.buyersKey(voucherId));
    await client.srem(this.redis.key('gates'), voucherId);
  }

  /** Returns false if a later holder has closed the gate, or if the server's run id isn't known yet. */
  async close(voucherId: number, fencingToken: number): Promise<boolean> {
    const { client, runId } = this.redis;
    return runId !== '' && (await client.closeGate(this.gateKey(voucherId), fencingToken, runId)) === 1;
  }

  /** Opens the gate if it was closed with the same fencing token, and otherwise does nothing. */
  async open({ voucher, stock, buyers, settled }: GateState, fencingToken: number): Promise<void> {
    const { id, total, begin, end } = voucher;
    const newBuyers = this.redis.key(`buyers:${id}:${fencingToken}`);
    for (const batch of inBatches(buyers)) {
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
