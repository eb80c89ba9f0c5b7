import { HttpException, Injectable, ServiceUnavailableException } from '@nestjs/common';
import { SeckillService } from '../seckill/seckill.service.js';

/** Says why nobody gets in: the gate will open soon, or there is no such sale. */
@Injectable()
export class ClosedGate {
  private isQuerying = false;

  constructor(private readonly sale: SeckillService) {}

  /** One user at a time asks the database, which has enough to do when all gates are closed. The others are told to try again. */
  async createError(voucherId: number): Promise<HttpException> {
    if (!this.isQuerying) {
      this.isQuerying = true;
      try {
        await this.sale.findOnSale(voucherId);
      } catch (error) {
        if (error instanceof HttpException) return error;
      } finally {
        this.isQuerying = false;
      }
    }
    return new ServiceUnavailableException('The sale is not open, please try again');
  }
}
