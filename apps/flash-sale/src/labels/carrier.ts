import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import type { LabelDto } from './label.dto.js';

/** Stands in for the client of a slow carrier API. */
@Injectable()
export class Carrier {
  async print(orderId: string): Promise<LabelDto> {
    await setTimeout(200);
    return { orderId, trackingNumber: `P-${orderId}` };
  }
}
