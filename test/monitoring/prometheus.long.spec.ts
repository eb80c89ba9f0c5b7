import { expect, test } from '@jest/globals';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { meterProvider, MetricsModule } from '../../apps/flash-sale/src/metrics/metrics.module.js';
import { startPrometheus, type PrometheusServer } from '../../testkit/servers/index.ts';
import { NestFixture } from '../nest/support/nest-fixture.js';
import type { TestServer } from '../nest/support/test-server.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithPrometheus, describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { ALERTS, alertQueries, dashboardQueries, partsOf } from './promql.js';

describeWithRedis('The metrics endpoint of the example app', () => {
  const fixture = NestFixture.use();
  const start = (): Promise<TestServer> =>
    fixture.server({
      platform: 'fastify',
      imports: [MetricsModule],
      lock: { telemetry: openTelemetry({ meterProvider }) },
    });

  test('responds in the Prometheus format', async () => {
    const { locks, ...server } = await start();
    await locks.run('order:7', async () => {});
    const response = await fetch(`${server.url}/metrics`);
    expect(response.headers.get('content-type')).toContain('text/plain');
    expect(await response.text()).toMatch(
      /^nestjs_redis_lock_hold_duration_count\{template="order:<>",mode="lock",.*\} 1$/m,
    );
  });

  describeWithPrometheus('read by Prometheus', () => {
    test('returns data for every dashboard query and every selector in the alerts', async () => {
      const { locks, url } = await start();
      const prometheus = await startPrometheus({ target: new URL(url).host, rules: ALERTS });
      fixture.closeLater(() => prometheus.stop());
      await fixture.lockElsewhere('taken');
      const stop = new AbortController();
      const report = locks.guard('report', async () => {}, { minHold: 0 });
      const work = async (): Promise<void> => {
        const callers = Array.from({ length: 5 }, async () => locks.run('order:7', async () => {}));
        await Promise.all([...callers, report(), rejection(locks.run('taken', async () => {}, { wait: 0 }))]);
      };
      // Rates need an app that goes on working.
      const app = (async () => {
        while (!stop.signal.aborted) await work();
      })();

      const selectors = alertQueries().flatMap(({ expr }) => partsOf(expr, 'VectorSelector'));
      const queries = new Set([...dashboardQueries().map(({ expr }) => expr), ...selectors]);
      const isEmpty = async (expr: string): Promise<boolean> => (await queryValues(prometheus, expr)).length === 0;
      const empty = async (): Promise<string[]> => {
        for (const expr of queries) if (!(await isEmpty(expr))) queries.delete(expr);
        return [...queries];
      };
      await waitFor(async () => (await empty()).length === 0, { timeoutMs: 40_000 }).catch(() => undefined);
      stop.abort();
      await app;
      expect([...queries]).toEqual([]);
    });
  });
});

/** The values that a query has now, without those that aren't numbers yet. */
async function queryValues({ url }: PrometheusServer, query: string): Promise<string[]> {
  const response = await fetch(`${url}/api/v1/query?${new URLSearchParams({ query }).toString()}`);
  const { data, error } = (await response.json()) as {
    data?: { result: { value: [number, string] }[] };
    error?: string;
  };
  if (!data) throw new Error(`${query}: ${error}`);
  return data.result.map(({ value: [, value] }) => value).filter((value) => value !== 'NaN');
}
