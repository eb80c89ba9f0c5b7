import { Controller, Get } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { HealthCheck, HealthCheckService, TypeOrmHealthIndicator, type HealthCheckResult } from '@nestjs/terminus';
import { LockHealthIndicator } from 'nestjs-redis-lock/terminus';
import { ApiRoute } from '../http/api-route.decorator.js';

@ApiTags('Monitoring')
@Controller('health')
export class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly locks: LockHealthIndicator,
    private readonly database: TypeOrmHealthIndicator,
  ) {}

  @Get('live')
  @ApiRoute("Whether to restart this node. It checks no server, because a restart wouldn't bring a server back.")
  @HealthCheck()
  live(): Promise<HealthCheckResult> {
    return this.health.check([]);
  }

  @Get('ready')
  @ApiRoute('Whether to send requests to this node.')
  @HealthCheck()
  ready(): Promise<HealthCheckResult> {
    return this.health.check([() => this.locks.isHealthy(), () => this.database.pingCheck('database')]);
  }
}
