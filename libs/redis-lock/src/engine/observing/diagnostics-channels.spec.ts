import { AsyncLocalStorage } from 'node:async_hooks';
import { channel, tracingChannel } from 'node:diagnostics_channel';
import { afterEach, describe, expect, test } from '@jest/globals';
import { MemoryFixture } from '../../../../../test/support/memory-fixture.js';
import { createChannelTelemetry } from './diagnostics-channels.js';

type Message = Record<string, unknown>;

describe('Diagnostics channels', () => {
  const fixture = MemoryFixture.use();
  const leave: (() => unknown)[] = [];
  afterEach(() => leave.splice(0).forEach((each) => each()));

  /** Writes down the messages of a tracing channel, as they are when they are published. */
  function record(name: 'acquire' | 'hold'): string[] {
    const heard: string[] = [];
    const hear = (event: string) => (message: unknown) => {
      const { key, client, path, outcome, error } = message as Message;
      const more = [path, outcome, (error as Message | undefined)?.['code']].filter(Boolean);
      heard.push([event, client, key, ...more].join(' '));
    };
    const subscribers = {
      start: hear('start'),
      end: hear('end'),
      asyncStart: hear('asyncStart'),
      asyncEnd: hear('asyncEnd'),
      error: hear('error'),
    };
    const tracing = tracingChannel(`nestjs-redis-lock:${name}`);
    tracing.subscribe(subscribers);
    leave.push(() => tracing.unsubscribe(subscribers));
    return heard;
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

  test('let a store be bound to the work under a lock', async () => {
    const current = new AsyncLocalStorage<string>();
    const { asyncStart } = tracingChannel('nestjs-redis-lock:hold');
    asyncStart.bindStore(current, (message) => `inside ${String((message as Message)['key'])}`);
    leave.push(() => asyncStart.unbindStore(current));
    const { client } = fixture.client();
    expect(await client.run('a', async () => current.getStore())).toBe('inside a');
    expect(current.getStore()).toBeUndefined();
  });

  test('tell who waits, what is renewed and which tasks were due', async () => {
    const heard: unknown[] = [];
    for (const name of ['waiting', 'renewal', 'task']) {
      const hear = (message: unknown): unknown => heard.push([name, (message as Message)['template']]);
      channel(`nestjs-redis-lock:${name}`).subscribe(hear);
      leave.push(() => channel(`nestjs-redis-lock:${name}`).unsubscribe(hear));
    }
    const { client } = fixture.client();
    await client.acquire('order:7', { ttl: '3s' });
    fixture.queue(client, 'order:7', [{}]);
    await fixture.pass(1_001);
    await client.guard('report', () => undefined)();
    expect(heard).toEqual([
      ['waiting', 'order:<>'],
      ['renewal', 'order:<>'],
      ['task', 'scheduler:report'],
    ]);
  });

  test('tell of ticks that were missed', () => {
    const heard: unknown[] = [];
    const hear = (message: unknown): unknown => heard.push(message);
    channel('nestjs-redis-lock:tick').subscribe(hear);
    leave.push(() => channel('nestjs-redis-lock:tick').unsubscribe(hear));
    const problem = { template: 'scheduler:report', kind: 'missed', count: 2 } as const;
    createChannelTelemetry('default').taskProblem?.(problem);
    expect(heard).toEqual([{ client: 'default', ...problem }]);
  });
});
