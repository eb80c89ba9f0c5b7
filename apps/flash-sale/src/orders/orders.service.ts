import { Injectable, NotFoundException } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { currentLock, Locked } from 'nestjs-redis-lock';
import { fencedUpdate } from 'nestjs-redis-lock/typeorm';
import { Repository } from 'typeorm';
import { VoucherOrder } from './voucher-order.entity.js';

@Injectable()
export class OrdersService {
  constructor(@InjectRepository(VoucherOrder) private readonly orders: Repository<VoucherOrder>) {}

  /**
   * Completes a pending order, and leaves any other order unchanged. The UPDATE compares fencing tokens, so a node that
   * was paused past its lease can't overwrite what a later holder has written.
   */
  @Locked('order:process:<id>', { ttl: '60s' })
  async process(id: string): Promise<VoucherOrder> {
    const lock = currentLock();
    await fencedUpdate(this.orders.manager, VoucherOrder, { id, status: 'pending' }, { status: 'completed' }, lock);
    const order = await this.orders.findOneBy({ id });
    if (!order) throw new NotFoundException('No such order');
    return order;
  }
}
