import { HttpException, Injectable, ServiceUnavailableException } from '@nestjs/common';
import { withTimeLimit } from '../outage/time-limit.js';
import { SeckillService } from '../seckill/seckill.service.js';

/** Finds out why a gate is closed: either it will open soon, or the voucher isn't on sale. */
@Injectable()
export class ClosedGate {
  private isQuerying = false;

  constructor(private readonly sale: SeckillService) {}

  /**
   * Only one request at a time queries the database, which is busy enough while all gates are closed. The other
   * requests get a 503.
   */
  async createError(voucherId: number): Promise<HttpException> {
    if (!this.isQuerying) {
      this.isQuerying = true;
      try {
        // The query outlasts the time limit, and keeps its connection until it ends.
        await withTimeLimit(this.sale.findOnSale(voucherId).finally(() => (this.isQuerying = false)));
      } catch (error) {
        if (error instanceof HttpException) return error;
      }
    }
    return new ServiceUnavailableException('The sale is not open, please try again');
  }
}
