import { expect, it } from '@jest/globals';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { createLockClient } from 'nestjs-redis-lock';
import { openTelemetry } from 'nestjs-redis-lock/otel';

it('measures a lock with the packages that the manual names', async () => {
  const exporter = new PrometheusExporter({ preventServerStart: true });
  const telemetry = openTelemetry({ meterProvider: new MeterProvider({ readers: [exporter] }) });
  const locks = createLockClient({ store: 'memory', telemetry });
  await locks.run('order', () => undefined);
  const { resourceMetrics } = await exporter.collect();
  await locks.close();
  const names = resourceMetrics.scopeMetrics.flatMap(({ metrics }) => metrics.map(({ descriptor }) => descriptor.name));
  expect(names).toContain('nestjs_redis_lock.hold.duration');
});
