import { AsyncLocalStorage } from 'node:async_hooks';
import { channel, tracingChannel } from 'node:diagnostics_channel';
import { afterEach, describe, expect, test } from '@jest/globals';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { createChannelTelemetry } from './diagnostics-channels.js';

type Message = Record<string, unknown>;

describe('Diagnostics channels', () => {
  const fixture = MemoryFixture.use();
  const leave: (() => unknown)[] = [];
  afterEach(() => leave.splice(0).forEach((each) => each()));

  /** Records a snapshot of each message that a tracing channel publishes. */
  function record(name: 'acquire' | 'hold'): string[] {
    const received: string[] = [];
    const onMessage = (event: string) => (message: unknown) => {
      const { key, client, path, outcome, error } = message as Message;
      const more = [path, outcome, (error as Message | undefined)?.['code']].filter(Boolean);
      received.push([event, client, key, ...more].join(' '));
    };
    const subscribers = {
      start: onMessage('start'),
      end: onMessage('end'),
      asyncStart: onMessage('asyncStart'),
      asyncEnd: onMessage('asyncEnd'),
      error: onMessage('error'),
    };
    const tracing = tracingChannel(`nestjs-redis-lock:${name}`);
    tracing.subscribe(subscribers);
    leave.push(() => tracing.unsubscribe(subscribers));
    return received;
  }

  test('trace acquisitions and holds', async () => {
    const [acquisitions, holds] = [record('acquire'), record('hold')];
    const { client } = fixture.client();
    await client.run('a', async () => client.tryAcquire('a', { reentrant: false }));
    expect(acquisitions).toEqual([
      'start default a',
      'end default a',
      'asyncStart default a immediate',
      'asyncEnd default a immediate',
      'start default a',
      'end default a',
      'error default a LOCK_BUSY',
      'asyncStart default a LOCK_BUSY',
      'asyncEnd default a LOCK_BUSY',
    ]);
    expect(holds).toEqual(['start default a', 'end default a', 'asyncStart default a', 'asyncEnd default a released']);
  });

  test('bind an AsyncLocalStorage to the work under a lock', async () => {
    const current = new AsyncLocalStorage<string>();
    const { asyncStart } = tracingChannel<Message, string>('nestjs-redis-lock:hold');
    asyncStart.bindStore(current, (message) => `inside ${String(message['key'])}`);
    leave.push(() => asyncStart.unbindStore(current));
    const { client } = fixture.client();
    expect(await client.run('a', async () => current.getStore())).toBe('inside a');
    expect(current.getStore()).toBeUndefined();
  });

  test('publish waits, renewals and due tasks', async () => {
    const received: unknown[] = [];
    for (const name of ['waiting', 'renewal', 'task']) {
      const onMessage = (message: unknown): unknown => received.push([name, (message as Message)['template']]);
      channel(`nestjs-redis-lock:${name}`).subscribe(onMessage);
      leave.push(() => channel(`nestjs-redis-lock:${name}`).unsubscribe(onMessage));
    }
    const { client } = fixture.client();
    await client.acquire('order:7', { ttl: '3s' });
    fixture.queue(client, 'order:7', [{}]);
    await fixture.pass(1_001);
    await client.guard('report', () => undefined, { minHold: 0 })();
    expect(received).toEqual([
      ['waiting', 'order:<>'],
      ['renewal', 'order:<>'],
      ['task', 'scheduler:report'],
    ]);
  });

  test('publish the error of a renewal that fails', async () => {
    const errors: unknown[] = [];
    const onMessage = (message: unknown): unknown => errors.push((message as Message)['error']);
    channel('nestjs-redis-lock:renewal').subscribe(onMessage);
    leave.push(() => channel('nestjs-redis-lock:renewal').unsubscribe(onMessage));
    const { client, link } = fixture.client();
    await client.acquire('order', { ttl: '3s' });
    link.faults.lostCommands = 1;
    await fixture.pass(1_500);
    expect(errors).toMatchObject([{ code: 'LOCK_UNAVAILABLE' }, undefined]);
  });

  test('publish missed ticks', () => {
    const received: unknown[] = [];
    const onMessage = (message: unknown): unknown => received.push(message);
    channel('nestjs-redis-lock:tick').subscribe(onMessage);
    leave.push(() => channel('nestjs-redis-lock:tick').unsubscribe(onMessage));
    const problem = { template: 'scheduler:report', kind: 'missed', count: 2 } as const;
    createChannelTelemetry('default').taskProblem?.(problem);
    expect(received).toEqual([{ client: 'default', ...problem }]);
  });
});
