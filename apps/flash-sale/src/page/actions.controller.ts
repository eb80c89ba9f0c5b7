import { Body, Controller, HttpCode, Post, ServiceUnavailableException, UseGuards } from '@nestjs/common';
import { ApiExcludeController } from '@nestjs/swagger';
import { AdminGuard } from '../admin/admin.guard.js';
import { SameOriginGuard } from '../admin/same-origin.guard.js';
import { AppConfig } from '../config/app-config.js';
import { ActionDto } from './action.dto.js';

const NO_DEMO = 'The demo is not running. Start it with npm run demo -- --open';

/** Forwards the buttons' actions to the demo that started this node, since a node must not be able to restart Redis. */
@ApiExcludeController()
@Controller('page/wishes')
@UseGuards(AdminGuard, SameOriginGuard)
export class ActionsController {
  constructor(private readonly config: AppConfig) {}

  @Post()
  @HttpCode(200)
  async forward(@Body() action: ActionDto): Promise<unknown> {
    const { DEMO_CONTROL_URL } = this.config;
    if (!DEMO_CONTROL_URL) throw new ServiceUnavailableException(NO_DEMO);
    const headers = { 'content-type': 'application/json' };
    try {
      const response = await fetch(DEMO_CONTROL_URL, { method: 'POST', headers, body: JSON.stringify(action) });
      return await response.json();
    } catch (cause) {
      throw new ServiceUnavailableException(NO_DEMO, { cause });
    }
  }
}
