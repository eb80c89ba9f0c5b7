import { describe, expect, jest, test } from '@jest/globals';
import { diag, INVALID_SPAN_CONTEXT, trace as tracing } from '@opentelemetry/api';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { MAX_TEMPLATES } from '../../libs/redis-lock/src/otel/client-metrics.js';
import { SAMPLES_PER_SECOND } from '../../libs/redis-lock/src/otel/series.js';
import { LockLostError } from '../../libs/redis-lock/src/shared/lock.errors.js';
import { deferred, waitFor } from '../support/time/wait-for.js';
import { OtelSdk } from './otel-sdk.js';
import { acquire, startAcquire, busy, healthy, immediate, oneLock, order, released } from './port-events.js';

describe('openTelemetry', () => {
  test.each([
    [{ keys: true }, 'unknown option "keys". Valid options: client, key, spans'],
    [{ client: ' ' }, `option "client" must be a name (got ' ')`],
    [{ key: 'yes' }, `option "key" must be true or false (got 'yes')`],
    [{ tracerProvider: {} }, /option "tracerProvider" must be a TracerProvider.*\(got \{\}\)/],
    [{ meterProvider: null }, /option "meterProvider" must be a MeterProvider.*\(got null\)/],
    [null, 'the options must be an object'],
  ])('rejects %j', (options, message) => {
    const call = (): unknown => openTelemetry(options as never);
    expect(call).toThrow(expect.objectContaining({ code: 'LOCK_ARGUMENT' }));
    expect(call).toThrow(message);
  });

  test('provides no context and no trace while no SDK is registered', () => {
    const hold = acquire(openTelemetry().observe(healthy));
    expect(hold.trace).toBeUndefined();
    expect(hold).toMatchObject({ run: undefined });
    hold.ended?.(released);
  });

  test('observes no lock if spans and metrics are off', () => {
    expect(openTelemetry({ spans: false, metrics: false }).observe(healthy).acquiring?.(order)).toBeUndefined();
  });
});

describe('Metrics', () => {
  const sdk = OtelSdk.use();

  test('start the problem counters of a task at 0', async () => {
    const client = sdk.telemetry().observe(healthy);
    const template = 'scheduler:report';
    const counts = async () =>
      Promise.all(
        ['missed', 'abandoned', 'exhausted'].map(async (reason) => sdk.value('task.problems', { template, reason })),
      );
    client.expected?.({ template, mode: 'lock', isTask: true });
    expect(await counts()).toEqual([0, 0, 0]);
    client.taskProblem?.({ template, kind: 'missed', count: 3 });
    client.taskProblem?.({ template, kind: 'exhausted', count: 1 });
    expect(await counts()).toEqual([3, 0, 1]);
  });

  test("take a task's last success and its pause from its record", async () => {
    const client = sdk.telemetry().observe(healthy);
    client.taskRecorded?.({ template: 'recorded', lastSuccess: 5_000, runs: [], pausedUntil: Infinity });
    client.taskDue?.({ template: 'recorded', outcome: 'run' });
    client.taskRecorded?.({ template: 'failing', lastSuccess: undefined, runs: [], pausedUntil: Date.now() - 1 });
    expect(await sdk.value('task.last_success', { template: 'recorded' })).toBe(5);
    expect(await sdk.value('task.last_success', { template: 'failing' })).toBeUndefined();
    expect(await sdk.value('task.paused', { template: 'recorded' })).toBe(1);
    expect(await sdk.value('task.paused', { template: 'failing' })).toBe(0);
  });

  test('add up clients with the same name, including closed ones', async () => {
    const [one, other] = [sdk.telemetry().observe(healthy), sdk.telemetry().observe({ ...healthy })];
    for (const client of [one, other, other]) oneLock(client, order, { ...immediate, path: 'handed_over' });
    one.closed?.();
    expect(await sdk.points('hand_overs')).toEqual([
      expect.objectContaining({ value: 3, attributes: { client: 'default', template: 'order:<>', mode: 'lock' } }),
    ]);
  });

  test("report a client's health until it has closed", async () => {
    const client = sdk.telemetry({ client: 'shop' }).observe({
      ...healthy,
      renewalLag: () => 1_500,
      problems: () => [{ reason: 'polling', message: 'Allow pub/sub.' }],
    });
    expect(await sdk.value('renewal.lag', { client: 'shop' })).toBe(1.5);
    expect(await sdk.value('degraded', { client: 'shop', reason: 'polling' })).toBe(1);
    expect(await sdk.value('degraded', { client: 'shop', reason: 'unreachable' })).toBe(0);
    client.closed?.();
    expect(await sdk.value('renewal.lag')).toBe(0);
    expect(await sdk.value('degraded')).toBe(0);
  });

  test('group the templates beyond the limit as "other"', async () => {
    const client = sdk.telemetry({ spans: false }).observe(healthy);
    for (let id = 0; id < MAX_TEMPLATES + 50; id++) oneLock(client, { ...order, template: `order:${id}` });
    const series = await sdk.points('acquire.duration');
    expect(series).toHaveLength(MAX_TEMPLATES + 1);
    expect(await sdk.value('acquire.duration', { template: 'other' })).toBe(50);
    expect(await sdk.value('acquire.duration')).toBe(MAX_TEMPLATES + 50);
  });

  test('record every value of a burst, and one per ms after that', async () => {
    jest.useFakeTimers();
    const client = sdk.telemetry({ spans: false }).observe(healthy);
    const locks = (count: number): void => Array.from({ length: count }).forEach(() => oneLock(client));
    locks(SAMPLES_PER_SECOND + 500);
    jest.advanceTimersByTime(10);
    locks(500);
    jest.useRealTimers();
    expect(await sdk.value('acquire.duration')).toBe(SAMPLES_PER_SECOND + 10);
    expect(await sdk.value('hold.duration')).toBe(SAMPLES_PER_SECOND + 10);
  });

  test('record rejected callers, and count a busy lock as a contention', async () => {
    const client = sdk.telemetry().observe(healthy);
    startAcquire(client).refused?.({ ...busy, isExpected: true });
    expect(await sdk.value('acquire.duration', { 'error.type': 'LOCK_BUSY' })).toBe(1);
    expect(await sdk.value('contentions')).toBe(1);
    expect(await sdk.value('waiter.count')).toBe(0);
  });
});

describe('Spans', () => {
  const sdk = OtelSdk.use();

  test("are children of the caller's span, and the work's spans are children of the hold span", async () => {
    const client = sdk.telemetry().observe(healthy);
    await sdk.inSpan('request', async () => {
      const hold = acquire(client);
      await hold.run?.(() => sdk.inSpan('query', async () => {}));
      hold.ended?.(released);
    });
    const [request, acquired, held, query] = await Promise.all(
      ['request', 'acquire order:<>', 'hold order:<>', 'query'].map(async (name) => sdk.span(name)),
    );
    expect(acquired?.parentSpanContext?.spanId).toBe(request?.spanContext().spanId);
    expect(held?.parentSpanContext?.spanId).toBe(request?.spanContext().spanId);
    expect(query?.parentSpanContext?.spanId).toBe(held?.spanContext().spanId);
    expect(held?.attributes).toEqual({
      template: 'order:<>',
      mode: 'lock',
      client: 'default',
      fencing_token: 9,
      outcome: 'released',
    });
    expect(held?.links).toEqual([]);
  });

  test('of a caller without a parent span are linked, because each begins a trace', async () => {
    oneLock(sdk.telemetry().observe(healthy));
    const acquired = await sdk.span('acquire order:<>');
    expect((await sdk.span('hold order:<>')).links).toEqual([{ context: acquired.spanContext() }]);
  });

  test('have the key only with the option "key"', async () => {
    oneLock(sdk.telemetry().observe(healthy));
    expect(JSON.stringify(sdk.spans.map(({ name, attributes }) => [name, attributes]))).not.toContain('order:7');
    oneLock(sdk.telemetry({ key: true }).observe(healthy));
    expect((await sdk.span('hold order:<>')).attributes).toMatchObject({ key: 'order:7' });
  });

  test('link a waiter to its holder, and end at the time that the wait ended', async () => {
    const client = sdk.telemetry().observe(healthy);
    const holder = acquire(client);
    const behind = deferred<string | undefined>();
    const clock = jest.spyOn(performance, 'now');
    const began = performance.now();
    clock.mockReturnValue(began);
    const waiter = startAcquire(client);
    waiter.waiting?.();
    clock.mockReturnValue(began + 20);
    const hold = waiter.acquired?.({ ...immediate, path: 'queued', behind: behind.promise });
    // Finding out takes longer than waiting did.
    clock.mockReturnValue(began + 5_000);
    behind.resolve(holder.trace);
    await behind.promise;
    clock.mockRestore();
    const span = await waitFor(() => sdk.spans.find(({ links }) => links[0]?.context.isRemote), { what: 'a link' });
    holder.ended?.(released);
    hold?.ended?.(released);
    const link = span.links[0]?.context;
    expect(holder.trace).toBe(`00-${link?.traceId}-${link?.spanId}-01`);
    const [seconds, nanoseconds] = span.duration;
    expect(seconds * 1_000 + nanoseconds / 1e6).toBeCloseTo(20);
  });

  test.each([undefined, '', 'nonsense', `00-${'0'.repeat(32)}-${'0'.repeat(16)}-01`])(
    "end without a link if the holder's trace is %j",
    async (trace) => {
      const waiter = startAcquire(sdk.telemetry().observe(healthy));
      waiter.refused?.({ ...busy, isExpected: false, behind: Promise.resolve(trace) });
      const span = await sdk.span('acquire order:<>');
      expect(span.links).toEqual([]);
      expect(span.status).toEqual({ code: 2 });
      expect(span.attributes).toMatchObject({ 'error.type': 'LOCK_BUSY' });
    },
  );

  test.each(['addLink', 'end'] as const)(
    "of a waiter are ended, and diag gets the error, if the tracer's %s throws",
    async (method) => {
      const error = new Error('Not implemented');
      const span = Object.assign(tracing.wrapSpanContext(INVALID_SPAN_CONTEXT), {
        isRecording: () => true,
        addLink: jest.fn(),
        end: jest.fn(),
      });
      span[method].mockImplementation(() => {
        throw error;
      });
      const reported = deferred<unknown>();
      const spy = jest.spyOn(diag, 'error').mockImplementation((_, cause) => reported.resolve(cause));
      const holder = acquire(sdk.telemetry().observe(healthy));
      const tracerProvider = { getTracer: () => ({ startSpan: () => span }) } as never;
      const waiter = startAcquire(sdk.telemetry({ tracerProvider }).observe(healthy));
      waiter.refused?.({ ...busy, isExpected: false, behind: Promise.resolve(holder.trace) });
      expect(await reported.promise).toBe(error);
      spy.mockRestore();
      expect(span.end).toHaveBeenCalledTimes(1);
    },
  );

  test('do not mark an expected rejection as an error', async () => {
    startAcquire(sdk.telemetry().observe(healthy)).refused?.({ ...busy, isExpected: true });
    const span = await sdk.span('acquire order:<>');
    expect(span.status).toEqual({ code: 0 });
    expect(span.attributes).toMatchObject({ code: 'LOCK_BUSY' });
    expect(span.attributes).not.toHaveProperty(['error.type']);
  });

  test('record failed renewals and the loss, without error messages', async () => {
    const hold = acquire(sdk.telemetry().observe(healthy));
    hold.renewalFailed?.(new TypeError('order:7 is not there'));
    hold.ended?.({ outcome: 'lost', heldMs: 5, loss: new LockLostError('order:7', 'expired', 9) });
    const span = await sdk.span('hold order:<>');
    expect(span.events.map(({ name, attributes }) => ({ name, attributes }))).toEqual([
      { name: 'renewal_failed', attributes: { 'error.type': 'TypeError' } },
      { name: 'lost', attributes: { reason: 'expired' } },
    ]);
    expect(span.status).toEqual({ code: 2 });
    expect(span.attributes).toMatchObject({ outcome: 'lost', 'error.type': 'LOCK_LOST' });
  });
});
