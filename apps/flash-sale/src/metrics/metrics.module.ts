import { Controller, Get, Module, Req, Res } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ApiRoute } from '../http/api-route.decorator.js';

const exporter = new PrometheusExporter({ preventServerStart: true });

/** Collects the metrics of this node. */
export const meterProvider = new MeterProvider({ readers: [exporter] });

/** The endpoint for Prometheus. Restrict it in a real app, because lock names reveal details of your business. */
@ApiTags('Monitoring')
@Controller('metrics')
class MetricsController {
  @Get()
  @ApiRoute("Returns this node's lock metrics for Prometheus.")
  read(@Req() request: FastifyRequest, @Res() reply: FastifyReply): void {
    exporter.getMetricsRequestHandler(request.raw, reply.hijack().raw);
  }
}

@Module({ controllers: [MetricsController] })
export class MetricsModule {}
