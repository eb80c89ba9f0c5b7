import { Body, Controller, HttpCode, Post, UseGuards } from '@nestjs/common';
import { ApiExcludeController } from '@nestjs/swagger';
import { AdminGuard } from '../admin/admin.guard.js';
import { SameOriginGuard } from '../admin/same-origin.guard.js';
import { ActionDto } from './action.dto.js';
import { DemoControl } from './demo-control.js';
import type { Reply } from './reports.js';

/** Forwards the buttons' actions to the demo that started this node, since a node must not be able to restart Redis. */
@ApiExcludeController()
@Controller('page/wishes')
@UseGuards(AdminGuard, SameOriginGuard)
export class ActionsController {
  constructor(private readonly demo: DemoControl) {}

  @Post()
  @HttpCode(200)
  forward(@Body() action: ActionDto): Promise<Reply> {
    return this.demo.send(action);
  }
}
