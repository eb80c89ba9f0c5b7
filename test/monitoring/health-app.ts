import { Controller, Get, Injectable, Query } from '@nestjs/common';
import { HealthCheck, HealthCheckService, TerminusModule, type HealthCheckResult } from '@nestjs/terminus';
import { LockHealthIndicator, type LockHealthCheckOptions } from 'nestjs-redis-lock/terminus';

/** The options of the check. They are a provider, because a query can only carry strings. */
@Injectable()
export class Checks {
  options: LockHealthCheckOptions = {};
}

@Controller()
class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly locks: LockHealthIndicator,
    private readonly checks: Checks,
  ) {}

  @Get('ready')
  @HealthCheck()
  async ready(@Query('key') key?: string): Promise<HealthCheckResult> {
    return this.health.check([async () => this.locks.isHealthy(key, this.checks.options)]);
  }
}

/** Spread it into the parts of a test application. */
export const healthApp = {
  imports: [TerminusModule.forRoot({ logger: false })],
  controllers: [HealthController],
  providers: [LockHealthIndicator, Checks],
};
