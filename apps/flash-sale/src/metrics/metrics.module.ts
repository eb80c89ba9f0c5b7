import { Controller, Get, Module, Req, Res } from '@nestjs/common';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import type { FastifyReply, FastifyRequest } from 'fastify';

const exporter = new PrometheusExporter({ preventServerStart: true });

/** Collects the metrics of this node. */
export const meterProvider = new MeterProvider({ readers: [exporter] });

/** The endpoint for Prometheus. Restrict it in a real app, because lock names reveal details of your business. */
@Controller('metrics')
class MetricsController {
  @Get()
  read(@Req() request: FastifyRequest, @Res() reply: FastifyReply): void {
    exporter.getMetricsRequestHandler(request.raw, reply.hijack().raw);
  }
}

@Module({ controllers: [MetricsController] })
export class MetricsModule {}
