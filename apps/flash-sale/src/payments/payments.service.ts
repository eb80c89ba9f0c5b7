import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Idempotent } from 'nestjs-redis-lock';
import { Repository } from 'typeorm';
import { isDuplicateKey } from '../database/duplicate-key.js';
import type { PaymentCallbackDto } from './payment-callback.dto.js';
import { Payment } from './payment.entity.js';

@Injectable()
export class PaymentsService {
  constructor(@InjectRepository(Payment) private readonly payments: Repository<Payment>) {}

  /** Books a payment once, and returns the same result to every repeated call. The provider retries for two days. */
  @Idempotent('payment:<callback.id>', { keep: '3d' })
  async book(callback: PaymentCallbackDto): Promise<Payment> {
    const { id, orderId, cents } = callback;
    try {
      await this.payments.insert({ id, orderId, cents, bookedAt: new Date() });
    } catch (error) {
      // A node booked the payment and crashed before it stored the result, or Redis has lost that result.
      if (!isDuplicateKey(error)) throw error;
    }
    // A repeat gets plain data, so the first call shouldn't get an entity.
    return structuredClone(await this.payments.findOneByOrFail({ id }));
  }
}
