import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-redis-lock';
import { Carrier } from './carrier.js';
import type { LabelDto } from './label.dto.js';

@Injectable()
export class LabelsService {
  constructor(private readonly carrier: Carrier) {}

  /** The carrier allows three concurrent requests across all nodes. Further callers wait for a permit. */
  @Locked('carrier', { permits: 3, wait: '10s' })
  async print(orderId: string): Promise<LabelDto> {
    return this.carrier.print(orderId);
  }
}
