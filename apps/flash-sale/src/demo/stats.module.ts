import { Controller, Get, Global, Module } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { ApiRoute } from '../http/api-route.decorator.js';
import { StatsService } from './stats.service.js';

@ApiTags('Monitoring')
@Controller('stats')
class StatsController {
  constructor(private readonly stats: StatsService) {}

  @Get()
  @ApiRoute("Returns this node's runs and missed ticks of the report, and how many orders the unique index rejected.")
  read(): StatsService {
    return this.stats;
  }
}

@Global()
@Module({ controllers: [StatsController], providers: [StatsService], exports: [StatsService] })
export class StatsModule {}
