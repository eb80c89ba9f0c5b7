import { Injectable } from '@nestjs/common';
import { parseReservation } from './reservation.js';
import { SaleRedis } from './sale-redis.js';

/** Orders that were accepted, but are neither persisted nor refused yet. The outbox holds those not yet queued. */
@Injectable()
export class Reservations {
  private readonly reserved: string;
  private readonly outbox: string;

  constructor(private readonly redis: SaleRedis) {
    this.reserved = redis.key('reserved');
    this.outbox = redis.key('outbox');
  }

  async has(id: string): Promise<boolean> {
    return (await this.redis.client.zscore(this.reserved, id)) !== null;
  }

  list(): Promise<string[]> {
    return this.redis.client.zrange(this.reserved, 0, -1);
  }

  async listByVoucher(voucherId: number): Promise<string[]> {
    return (await this.list()).filter((id) => parseReservation(id).voucherId === voucherId);
  }

  /** Returns the oldest reservations that were made at least `ms` ago. */
  listOlderThan(ms: number, limit: number): Promise<string[]> {
    const before = (Date.now() - ms) * 1_000;
    return this.redis.client.zrangebyscore(this.reserved, 0, before, 'LIMIT', 0, limit);
  }

  /** Returns the oldest reservations in the outbox. */
  peekOutbox(limit: number): Promise<string[]> {
    return this.redis.client.zrange(this.outbox, 0, limit - 1);
  }

  /** Call this once the reservations are in the queue. */
  async removeFromOutbox(ids: string[]): Promise<void> {
    await this.redis.client.zrem(this.outbox, ...ids);
  }

  /** Makes the relay queue the reservation again. An order is never persisted twice. */
  async returnToOutbox(id: string): Promise<void> {
    await this.redis.client.zadd(this.outbox, 0, id);
  }

  /** Removes a reservation whose order is persisted or refused. */
  async settle(id: string): Promise<void> {
    await this.redis.client.zrem(this.reserved, id);
  }
}
