import { Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { currentTask } from 'nestjs-redis-lock';
import { PendingOrdersReport } from '../report/pending-orders.report.js';
import type { ReportDto } from '../report/report.dto.js';
import { StatsService } from './stats.service.js';

const KEY = 'scheduler:pending-orders';

/** Records each tick that this node runs, skips or reports as missed, so that the demo can account for every tick. */
@Injectable()
export class DemoReport extends PendingOrdersReport implements OnModuleInit {
  @Inject() private readonly stats!: StatsService;

  onModuleInit(): void {
    this.locks.events.on('skipped', ({ key }) => {
      if (key === KEY) this.stats.recordFiring({ ran: false });
    });
    this.locks.events.on('missed', ({ key, firstTick, tick }) => {
      if (key === KEY) this.stats.recordMissed({ firstTick, tick });
    });
  }

  protected override async countAndSave(): Promise<ReportDto> {
    const { tick, attempt } = currentTask();
    const firing = this.stats.recordFiring({ ran: true, tick, attempt, done: false });
    const report = await super.countAndSave();
    firing.done = true;
    return report;
  }
}
