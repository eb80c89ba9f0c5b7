import { describe, expect, test } from '@jest/globals';
import { METRIC_PREFIX, METRICS, type Metric } from '../../libs/redis-lock/src/otel/metric-table.js';
import { sections, tableRows } from '../docs/markdown.js';
import { readPage } from '../docs/pages.js';
import { alertQueries } from './promql.js';

const page = sections(readPage('docs/monitoring.md'));
const rowsOf = (heading: string): string[][] => tableRows(page.get(heading) ?? '');

/** The name that OpenTelemetry's exporter gives a metric in Prometheus. */
function prometheusName({ name, kind }: Metric): string {
  return (METRIC_PREFIX + name).replaceAll('.', '_') + (kind === 'counter' ? '_total' : '');
}

describe('The page on telemetry', () => {
  test.each([
    ['Lock metrics', ['template', 'mode', 'client']],
    ['Client metrics', ['client']],
  ])('%s: has the metrics of the code', (heading, common) => {
    const metrics = Object.values<Metric>(METRICS).filter(
      ({ attributes }) => attributes.includes('template') === common.includes('template'),
    );
    const rows = metrics.map((metric) => [
      `\`${metric.name}\``,
      `\`${prometheusName(metric)}\``,
      metric.kind,
      metric.unit && `\`${metric.unit}\``,
      metric.attributes
        .filter((name) => !common.includes(name))
        .map((name) => `\`${name}\``)
        .join(', '),
    ]);
    expect(rowsOf(heading).map((row) => row.slice(0, 5))).toEqual(rows);
  });

  test('explains every attribute, and no other', () => {
    const attributes = new Set(Object.values<Metric>(METRICS).flatMap((metric) => metric.attributes));
    const explained = rowsOf('Attributes').map(([name = '']) => name.replaceAll('`', ''));
    // Those two explain themselves: the client's name, and the name of a script.
    expect([...explained, 'client', 'script'].sort()).toEqual([...attributes].sort());
  });

  test('lists the alerts', () => {
    const alerts = new Set(alertQueries().map(({ title }) => `\`${title}\``));
    expect(rowsOf('Dashboard and alerts').map(([name]) => name)).toEqual([...alerts]);
  });
});
