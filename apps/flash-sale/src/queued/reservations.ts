import { Injectable } from '@nestjs/common';
import { parseReservation } from './reservation.js';
import { SaleRedis } from './sale-redis.js';

/** Orders that are promised, and neither persisted nor refused yet. Those in the outbox have still to go into the queue. */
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

  /** The oldest of those that were made so many ms ago. */
  listOlderThan(ms: number, limit: number): Promise<string[]> {
    const before = (Date.now() - ms) * 1_000;
    return this.redis.client.zrangebyscore(this.reserved, 0, before, 'LIMIT', 0, limit);
  }

  /** The oldest in the outbox. */
  peekOutbox(limit: number): Promise<string[]> {
    return this.redis.client.zrange(this.outbox, 0, limit - 1);
  }

  /** They are in the queue. */
  async removeFromOutbox(ids: string[]): Promise<void> {
    await this.redis.client.zrem(this.outbox, ...ids);
  }

  /** Moves it into the queue once more; an order that is persisted already is not persisted again. */
  async returnToOutbox(id: string): Promise<void> {
    await this.redis.client.zadd(this.outbox, 0, id);
  }

  /** The order is persisted or refused. */
  async settle(id: string): Promise<void> {
    await this.redis.client.zrem(this.reserved, id);
  }
}
