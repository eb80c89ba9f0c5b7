import { execFileSync } from 'node:child_process';
import { ServerResponse, type IncomingMessage } from 'node:http';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from '@jest/globals';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { findPromtool } from '../../testkit/servers/index.ts';
import { describeWithPrometheus } from '../support/servers/redis.js';
import { everythingOnce } from './port-events.js';
import { ALERTS, alertQueries, dashboardQueries, partsOf, selects, seriesOf } from './promql.js';

/** What Prometheus reads once everything has happened. */
async function exposition(): Promise<string> {
  const exporter = new PrometheusExporter({ preventServerStart: true });
  const meterProvider = new MeterProvider({ readers: [exporter] });
  everythingOnce(openTelemetry({ meterProvider }));
  const text = await new Promise<string>((resolve) => {
    const response = new ServerResponse({ method: 'GET' } as IncomingMessage);
    response.end = (body: unknown) => (resolve(String(body)), response);
    exporter.getMetricsRequestHandler({} as IncomingMessage, response);
  });
  await meterProvider.shutdown();
  return text;
}

describe('The queries of the dashboard and the alerts', () => {
  const queries = [...dashboardQueries(), ...alertQueries()];

  test('name metrics that exist, and their labels', async () => {
    const series = seriesOf(await exposition());
    const wrong = queries.flatMap(({ title, expr }) => {
      const selectors = partsOf(expr, 'VectorSelector');
      const found = selectors.map((selector) => series.filter(({ name }) => selects(selector, name)));
      const labels = new Set(found.flat().flatMap((each) => each.labels));
      const unknown = partsOf(expr, 'LabelName').filter((label) => !labels.has(label));
      const isRight = selectors.length > 0 && found.every(({ length }) => length > 0) && unknown.length === 0;
      return isRight && partsOf(expr, '⚠').length === 0 ? [] : [`${title}: ${expr} ${unknown.join()}`];
    });
    expect(wrong).toEqual([]);
    expect(queries.length).toBeGreaterThan(20);
  });
});

describeWithPrometheus('The alerts', () => {
  const promtool = (...args: string[]): string => execFileSync(findPromtool() ?? '', args, { encoding: 'utf8' });

  test('are valid rules', () => {
    expect(promtool('check', 'rules', ALERTS)).toContain('SUCCESS');
  });

  test('fire when they should, and only then', () => {
    const tests = fileURLToPath(new URL('alerts.test.yml', import.meta.url));
    expect(promtool('test', 'rules', tests)).toContain('SUCCESS');
  });
});
