import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { CronJob } from 'cron';
import { METRICS, METRIC_PREFIX, type Metric } from '../../libs/redis-lock/src/otel/metric-table.js';
import { Reporter } from '../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { sections, tableRows } from '../docs/markdown.js';
import { readPage } from '../docs/pages.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { rejection } from '../support/assertions/outcomes.js';
import { untilQueued } from '../support/inspecting/queue.js';
import { describeWithRedis, testWithRedisServer } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';
import { OtelSdk } from './otel-sdk.js';
import { ALERTS, alertQueries } from './promql.js';

describeWithRedis('The metrics of locks', () => {
  const fixture = LockFixture.use();
  const sdk = OtelSdk.use();
  const untilIs = (metric: string, value: number): Promise<true> =>
    waitFor(async () => (await sdk.value(metric)) === value, { what: `${metric} is ${value}` });

  test('record an uncontended lock', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    await client.run('order:7', async () => expect(await sdk.value('hold.count')).toBe(1));
    const series = { template: 'order:<>', mode: 'lock', client: 'default' };
    expect(await sdk.points('acquire.duration')).toMatchObject([{ attributes: { ...series, path: 'immediate' } }]);
    expect(await sdk.points('hold.duration')).toMatchObject([{ attributes: { ...series, outcome: 'released' } }]);
    expect(await sdk.value('acquire.duration')).toBe(1);
    for (const metric of ['hold.count', 'waiter.count', 'contentions', 'hand_overs', 'lost', 'renewals']) {
      expect([metric, await sdk.value(metric, series)]).toEqual([metric, 0]);
    }
  });

  test('record callers that wait for a holder in another client', async () => {
    const [client, other] = [fixture.client({ telemetry: sdk.telemetry() }), fixture.client()];
    const elsewhere = await other.acquire('order:7');
    const work = deferred();
    const first = client.run('order:7', async () => work.promise);
    const second = client.run('order:7', async () => {});
    await untilIs('waiter.count', 2);
    await untilQueued(fixture, 'order:7', 1);
    await elsewhere.release();
    await untilIs('hold.count', 1);
    expect(await sdk.value('waiter.count')).toBe(1);
    work.resolve();
    await Promise.all([first, second]);
    expect(await sdk.value('acquire.duration', { path: 'queued' })).toBeGreaterThan(0);
    expect([await sdk.value('acquire.duration'), await sdk.value('contentions')]).toEqual([2, 2]);
    expect([await sdk.value('waiter.count'), await sdk.value('hold.count')]).toEqual([0, 0]);
  });

  test("label a candidate's standby time, which stats() and the dashboard don't count as waiting", async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    const reporter = new Reporter(client as never);
    const leader = await fixture.client().acquire('poller');
    const [elected, stopped] = [client.elect('poller', { onElected() {} }), client.elect('poller', { onElected() {} })];
    await untilIs('waiter.count', 2);
    expect(await sdk.value('waiter.count', { candidate: true })).toBe(2);
    await stopped.stop();
    await leader.release();
    await waitFor(() => elected.isLeader);
    expect(client.stats()).toMatchObject({ hotKeys: [], templates: [{ acquisitions: 1, waitMs: { max: 0.001 } }] });
    expect(reporter.report(0, []).hotKeys).toEqual([]);
    expect(await sdk.value('acquire.duration', { candidate: true })).toBe(2);
  });

  test('record local hand-overs', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    await Promise.all(Array.from({ length: 50 }, async () => client.run('order:7', async () => {})));
    const handOvers = await sdk.value('hand_overs');
    expect(handOvers).toBeGreaterThan(0);
    expect(await sdk.value('acquire.duration', { path: 'handed_over' })).toBe(handOvers);
    expect(await sdk.value('acquire.duration')).toBe(50);
  });

  test('record rejected callers', async () => {
    const [client, other] = [fixture.client({ telemetry: sdk.telemetry() }), fixture.client()];
    await other.acquire('order:7');
    expect(await rejection(client.run('order:7', async () => {}, { wait: 0 }))).toMatchObject({ code: 'LOCK_BUSY' });
    // Behind a holder in its own process, a short wait times out however late Redis replies.
    await client.acquire('order:8');
    const timeout = client.run('order:8', async () => {}, { wait: 100 });
    expect(await rejection(timeout)).toMatchObject({ code: 'LOCK_TIMEOUT' });
    for (const code of ['LOCK_BUSY', 'LOCK_TIMEOUT']) {
      expect([code, await sdk.value('acquire.duration', { 'error.type': code })]).toEqual([code, 1]);
    }
    expect([await sdk.value('contentions'), await sdk.value('waiter.count')]).toEqual([2, 0]);
  });

  test('record a lock that another holder takes', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    const lock = await client.acquire('order:7', { ttl: '2s' });
    await fixture.replaceHolder('order:7');
    await waitFor(() => !lock.held);
    await untilIs('lost', 1);
    expect(await sdk.value('lost', { reason: 'taken' })).toBe(1);
    expect(await sdk.value('hold.duration', { outcome: 'lost', 'error.type': 'LOCK_LOST' })).toBe(1);
    expect(await sdk.value('hold.count')).toBe(0);
  });

  testWithRedisServer('record renewals, including failed ones', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ telemetry: sdk.telemetry() });
    const lock = await client.acquire('order:7', { ttl: '9s' });
    proxy.refuse();
    proxy.cut();
    await waitFor(async () => ((await sdk.value('renewals', { 'error.type': 'LOCK_UNAVAILABLE' })) ?? 0) > 0);
    await proxy.accept();
    const succeeded = async (): Promise<boolean> =>
      (await sdk.points('renewals')).some((point) => !point.attributes['error.type'] && point.value !== 0);
    await waitFor(succeeded);
    expect(await lock.release()).toBe('released');
    expect(await sdk.value('lost')).toBe(0);
  });

  test('record a cooldown, a semaphore, readers and writers', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    await client.run('report', async () => {}, { minHold: '1m' });
    await client.semaphore('uploads', { permits: 2 }).run(async () => {});
    await client.readWrite('catalogue').read.run(async () => {});
    await client.readWrite('catalogue').write.run(async () => {});
    expect(await sdk.value('hold.duration', { mode: 'lock', outcome: 'kept' })).toBe(1);
    for (const mode of ['semaphore', 'read', 'write']) {
      expect([mode, await sdk.value('hold.duration', { mode, outcome: 'released' })]).toEqual([mode, 1]);
    }
  });

  test('record commands', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    await client.run('order:7', async () => {});
    for (const script of ['acquire', 'release']) {
      expect([script, await sdk.value('command.duration', { script, client: 'default' })]).toEqual([script, 1]);
    }
  });

  test('record scheduled tasks', async () => {
    const [client, other] = [fixture.client({ telemetry: sdk.telemetry() }), fixture.client()];
    const isDue = client.guard('report', async () => {}, { minHold: 0 });
    await isDue();
    const [begun, running] = [deferred(), deferred()];
    const elsewhere = other.guard(
      'report',
      async () => {
        begun.resolve();
        await running.promise;
      },
      { minHold: 0 },
    )();
    await begun.promise;
    await isDue();
    running.resolve();
    await elsewhere;
    const template = 'scheduler:report';
    expect(await sdk.value('task.runs', { template, outcome: 'run' })).toBe(1);
    expect(await sdk.value('task.runs', { template, outcome: 'skipped', code: 'LOCK_BUSY' })).toBe(1);
    expect(await sdk.value('task.runs', { template })).toBe(2);
  });

  test.each(['report', 'report:7'])(
    'mark the task %s as removed until it is due again, whichever client removed it',
    async (name) => {
      const client = fixture.client({ telemetry: sdk.telemetry() });
      const operator = fixture.client({ telemetry: sdk.telemetry({ client: 'operator' }) });
      const isDue = client.guard(name, async () => {}, { minHold: 0 });
      await isDue();
      // The node may not have subscribed yet.
      await waitFor(async () => (await operator.removeTask(name)) && (await sdk.value('task.removed')) === 1);
      expect(await sdk.points('task.runs', { client: 'operator' })).toEqual([]);
      expect(await sdk.value('task.paused')).toBe(0);
      await isDue();
      expect(await sdk.value('task.removed')).toBe(0);
      await client.removeTask(name);
      expect(await sdk.value('task.removed')).toBe(1);
      client.guard(name, async () => {}, { minHold: 0 });
      expect(await sdk.value('task.removed')).toBe(0);
    },
  );

  test('distinguish a failed retry from a failed tick', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    const work = (): never => {
      void job.stop();
      throw new Error('No database');
    };
    const onTick = client.guard('report', work, { attempts: 2, job: () => job });
    const job: CronJob = CronJob.from({ cronTime: '* * * * * *', onTick, start: true, errorHandler() {} });
    await waitFor(async () => (await sdk.value('task.runs', { outcome: 'failed' })) === 2);
    expect(await sdk.value('task.runs', { outcome: 'failed', retry: true })).toBe(1);
  });

  testWithRedisServer('record a client that cannot reach Redis', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ telemetry: sdk.telemetry() });
    await client.acquire('order:7', { ttl: '30s' });
    expect([await sdk.value('degraded'), await sdk.value('renewal.lag')]).toEqual([0, 0]);
    proxy.refuse();
    proxy.cut();
    await waitFor(async () => (await sdk.value('degraded', { reason: 'unreachable' })) === 1);
    await waitFor(async () => ((await sdk.value('renewal.lag')) ?? 0) > 0);
    await proxy.accept();
    await untilIs('degraded', 0);
    await untilIs('renewal.lag', 0);
  });

  test('have the unit and the attributes that the table lists', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    await client.run('order:7', async () => {});
    const metrics = await sdk.metrics();
    const wrong = Object.values(METRICS).filter(({ name, unit, attributes }) => {
      const metric = metrics.find(({ descriptor }) => descriptor.name === `nestjs_redis_lock.${name}`);
      const known: readonly string[] = attributes;
      const names = metric?.dataPoints.flatMap((point) => Object.keys(point.attributes));
      return metric?.descriptor.unit !== unit || !names?.every((each) => known.includes(each));
    });
    // No task was scheduled.
    expect(wrong.map(({ name }) => name)).toEqual([
      'task.runs',
      'task.problems',
      'task.last_success',
      'task.paused',
      'task.removed',
    ]);
  });
});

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
  ])('%s: lists the same metrics as the code', (heading, common) => {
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

  test('scrapes and evaluates often enough to see an overdue renewal', () => {
    expect(readFileSync(new URL('../../docs/monitoring.md', import.meta.url), 'utf8')).toContain(
      'scrape_interval: 15s',
    );
    expect(readFileSync(ALERTS, 'utf8')).toContain(' interval: 15s');
  });

  test('lists the alerts', () => {
    const alerts = new Set(alertQueries().map(({ title }) => `\`${title}\``));
    expect(rowsOf('Dashboard and alerts').map(([name]) => name)).toEqual([...alerts]);
  });
});
