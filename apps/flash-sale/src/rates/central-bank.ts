import { Injectable } from '@nestjs/common';

/** Stands in for the client of a bank API that allows only one connection. */
@Injectable()
export class CentralBank {
  async dollarsForEuro(): Promise<number> {
    return Number((1.1 + Math.random() / 100).toFixed(4));
  }
}
