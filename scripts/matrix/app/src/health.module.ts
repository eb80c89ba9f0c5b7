import { Controller, Get, Module } from '@nestjs/common';
import { HealthCheck, HealthCheckService, TerminusModule, type HealthCheckResult } from '@nestjs/terminus';
import { InjectLockService, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { LockHealthIndicator } from 'nestjs-redis-lock/terminus';

@Controller('health')
class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly locks: LockHealthIndicator,
    @InjectLockService('spare') private readonly spare: LockService,
  ) {}

  @Get()
  @HealthCheck()
  async check(): Promise<HealthCheckResult> {
    return this.health.check([async () => this.locks.isHealthy()]);
  }

  @Get('closed')
  @HealthCheck()
  async closed(): Promise<HealthCheckResult> {
    await this.spare.close();
    return this.health.check([async () => this.locks.isHealthy('locks', { instance: 'spare' })]);
  }
}

@Module({
  imports: [TerminusModule, RedisLockModule.forRoot({ name: 'spare', store: 'memory' })],
  controllers: [HealthController],
  providers: [LockHealthIndicator],
})
export class HealthModule {}
