import { Injectable, Logger } from '@nestjs/common';

/** Stands in for the client of a payment provider. */
@Injectable()
export class Billing {
  private readonly logger = new Logger(Billing.name);

  async charge(userId: number, { idempotencyKey }: { idempotencyKey: string }): Promise<void> {
    this.logger.log(`Charged user ${userId} for ${idempotencyKey}`);
  }
}
