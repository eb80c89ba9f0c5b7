import { Controller, Param, Post } from '@nestjs/common';
import { OrderIdPipe } from '../http/order-id.pipe.js';
import type { LabelDto } from './label.dto.js';
import { LabelsService } from './labels.service.js';

@Controller('labels')
export class LabelsController {
  constructor(private readonly labels: LabelsService) {}

  @Post(':orderId')
  print(@Param('orderId', OrderIdPipe) orderId: string): Promise<LabelDto> {
    return this.labels.print(orderId);
  }
}
