import { describe, expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { CronLocked, Locked, type LockOptions } from 'nestjs-redis-lock';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { rejection } from '../support/assertions/outcomes.js';
import { untilQueued } from '../support/inspecting/queue.js';
import { describeWithRedis, testWithRedisServer } from '../support/servers/redis.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';
import { waitFor } from '../support/time/wait-for.js';
import { OtelSdk } from './otel-sdk.js';

const HOLDER = new URL('traced-holder.mjs', import.meta.url);

describeWithRedis('The spans of locks', () => {
  const fixture = LockFixture.use();
  const sdk = OtelSdk.use();

  test("contain the work's spans, even after a wait that ended in another caller's context", async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    const request = (id: number): Promise<void> =>
      sdk.inSpan(`request ${id}`, async () =>
        client.run('order:7', async () => sdk.inSpan(`query ${id}`, async () => {})),
      );
    await Promise.all([1, 2, 3].map(request));
    const byId = new Map(sdk.spans.map((span) => [span.spanContext().spanId, span]));
    for (const id of [1, 2, 3]) {
      const hold = byId.get((await sdk.span(`query ${id}`)).parentSpanContext?.spanId ?? '');
      expect(hold?.name).toBe('hold order:<>');
      expect(byId.get(hold?.parentSpanContext?.spanId ?? '')?.name).toBe(`request ${id}`);
    }
    expect(sdk.spans.filter(({ name }) => name === 'acquire order:<>')).toHaveLength(3);
  });

  test('link a caller that waited to its holder in another process', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    const holder = fixture.process(HOLDER, { key: 'order:7' });
    const { trace } = await holder.waitForEvent('holds');
    const waiting = client.run('order:7', async () => {}, { wait: '1m' });
    await untilQueued(fixture, 'order:7', 1);
    // Long enough to be worth a link: the holder has left its trace, and the caller looks for one.
    await waitFor(async () => (await fixture.redisKeys()).some((name) => name.endsWith(':trace')));
    await waitFor(() => client.stats().templates.some(({ oldestWaiterMs }) => oldestWaiterMs > 50));
    holder.writeLine('release');
    await waiting;
    const { links } = await sdk.span('acquire order:<>');
    expect(links).toHaveLength(1);
    expect(links[0]?.context).toMatchObject(trace as object);
    expect((await holder.exit()).code).toBe(0);
  });

  test('mark a rejection as an error, unless the caller expects it', async () => {
    const client = fixture.client({ telemetry: sdk.telemetry() });
    await fixture.client().acquire('order:7');
    expect(await client.tryRun('order:7', async () => {})).toMatchObject({ ran: false });
    expect(await sdk.span('acquire order:<>')).toMatchObject({
      status: { code: 0 },
      attributes: { code: 'LOCK_BUSY' },
    });
    await rejection(client.run('order:7', async () => {}, { wait: 0 }));
    await waitFor(() => sdk.spans.length === 2);
    const { status, attributes } = await sdk.span('acquire order:<>');
    expect([status, attributes['error.type']]).toEqual([{ code: 2 }, 'LOCK_BUSY']);
  });

  test('cover a call with the maximum number of keys', async () => {
    const keys = Array.from({ length: 250 }, (_, n) => `item:${n}`);
    expect(await fixture.client({ telemetry: sdk.telemetry() }).run(keys, (lock) => lock.keys.length)).toBe(250);
    expect(sdk.spans.filter(({ name }) => name === 'hold item:<>')).toHaveLength(250);
    expect(fixture.warnings).toEqual([]);
  });

  testWithRedisServer('record a failed renewal and a loss', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ telemetry: sdk.telemetry() });
    await client.acquire('order:7', { ttl: '2s' });
    proxy.refuse();
    proxy.cut();
    const { events, status } = await sdk.span('hold order:<>');
    const names = events.map(({ name }) => name);
    expect(new Set(names)).toEqual(new Set(['renewal_failed', 'lost']));
    expect(names.at(-1)).toBe('lost');
    expect(events.at(-1)?.attributes).toEqual({ reason: 'expired' });
    expect(status).toEqual({ code: 2 });
    await proxy.accept();
  });
});

@Injectable()
class Orders {
  @Locked('order:<id>')
  async pay(id: number): Promise<number> {
    return id;
  }

  @Locked('uploads', { permits: 3 })
  async upload(): Promise<void> {}

  @CronLocked('report', { minHold: 0 })
  async report(): Promise<void> {}
}

describe('The span of a waiter for a shared lock', () => {
  const fixture = VirtualFixture.use();
  const sdk = OtelSdk.use();
  const two = { permits: 2 };

  test.each<[name: string, holders: LockOptions[], waiter: LockOptions, waitMs: number]>([
    ['the holder of a permit', [two, two], two, 200],
    ['a writer', [{ mode: 'write' }], { mode: 'read' }, 200],
    ['a reader', [{ mode: 'read' }], { mode: 'write' }, 200],
    ['an older holder than the one whose lease ends first', [{ ...two, ttl: '1m' }, two], two, 2_000],
  ])('links to %s', async (_, [first, second], waiter, waitMs) => {
    const held = await fixture.client({ telemetry: sdk.telemetry() }).acquire('pool', first);
    await fixture.sleep(100);
    if (second) await fixture.client().acquire('pool', second);
    const waiting = fixture.client({ telemetry: sdk.telemetry() }).acquire('pool', waiter);
    await fixture.sleep(waitMs);
    await held.release();
    await waiting;
    await fixture.sleep(100);
    const { links } = await sdk.span('acquire pool');
    expect(links.map(({ context }) => context.spanId)).toEqual([(await sdk.span('hold pool')).spanContext().spanId]);
  });
});

describe('A span that is not recorded', () => {
  const fixture = VirtualFixture.use();

  test("does not read the holder's trace", async () => {
    await fixture.client().acquire('order');
    const log = await fixture.commandLog();
    await rejection(fixture.client({ telemetry: openTelemetry() }).acquire('order', { wait: 200 }));
    await fixture.sleep(10);
    expect(await log.ofKey(`${fixture.redisKey('order')}:trace`)).toEqual([]);
  });
});

describeWithRedis('An application with OpenTelemetry', () => {
  const fixture = NestFixture.use();
  const sdk = OtelSdk.use();

  test('has the counters of its locked methods from the start', async () => {
    await fixture.module({ providers: [Orders], lock: { telemetry: sdk.telemetry({ client: 'shop' }) } });
    for (const metric of ['hold.count', 'waiter.count', 'contentions', 'hand_overs', 'lost', 'renewals']) {
      for (const lock of [{ template: 'order:<>' }, { template: 'uploads', mode: 'semaphore' }]) {
        expect([metric, await sdk.value(metric, { client: 'shop', ...lock })]).toEqual([metric, 0]);
      }
    }
    const tasks = await sdk.points('task.runs', { outcome: 'run' });
    expect(tasks).toEqual([
      expect.objectContaining({
        value: 0,
        attributes: { template: 'scheduler:report', mode: 'lock', client: 'shop', outcome: 'run' },
      }),
    ]);
  });
});
