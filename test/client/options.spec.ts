import { describe, expect, test } from '@jest/globals';
import { createLockClient, LockArgumentError, type LockClient, type LockOptions } from 'nestjs-redis-lock/core';
import { expectBetween, certain } from '../support/assertions/bounds.js';
import { connected } from '../support/time/connected.js';
import { rejection } from '../support/assertions/outcomes.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';
import { withDetails } from '../support/assertions/with-details.js';

/** The value of the literal 1.5e400. */
const tooLarge = Infinity;
const broken: unknown[] = [-1, NaN, -Infinity, '5 parsecs', '', null, 2 ** 53, '1e400', 1n, true, {}, [], new Date()];
/** `wait` and `maxHold` may be Infinity. */
const options = [
  ...[0, '0', '0s', tooLarge, ...broken].map((value) => ['ttl', value] as const),
  ...broken.map((value) => ['wait', value] as const),
  ...[tooLarge, ...broken].map((value) => ['minHold', value] as const),
  ...[0, ...broken].map((value) => ['maxHold', value] as const),
];

describe('Input: options', () => {
  const fixture = VirtualFixture.use();

  test.each(options)('rejects %s: %p before any command, and names the option and the lock', async (option, value) => {
    const client = fixture.client();
    await connected(client);
    const log = await fixture.commandLog();
    const bad = { [option]: value } as LockOptions;
    const work = (): never => {
      throw new Error('The work must not run');
    };
    const errors = await Promise.all([
      rejection(client.run('order:42', work, bad)),
      rejection(client.tryRun('order:42', work, bad)),
      rejection(client.acquire('order:42', bad)),
      rejection(client.tryAcquire('order:42', bad)),
    ]);
    for (const error of errors) {
      expect(error).toBeInstanceOf(LockArgumentError);
      expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', key: 'order:42', httpStatus: 500 });
      expect(error).toHaveProperty('message', expect.stringContaining(`"${option}"`));
      expect(error).toHaveProperty('details', expect.stringContaining('"order:42"'));
    }
    expect(await log.calls()).toEqual([]);
    expect(await fixture.redisKeys()).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test.each([0, tooLarge, ...broken])(
    'rejects extend(%p) before any command, names ttl and the lock, and keeps the lock',
    async (value) => {
      const client = fixture.client();
      const lock = await client.acquire('order:42', { ttl: '1m' });
      const log = await fixture.commandLog();
      const error = await rejection(lock.extend(value as number));
      expect(error).toBeInstanceOf(LockArgumentError);
      expect(error).toHaveProperty('details', expect.stringMatching(/"order:42".*"ttl"/s));
      expect(await log.calls()).toEqual([]);
      expect(lock.held).toBe(true);
      expect(await lock.release()).toBe('released');
      await fixture.expectNothingLeft();
    },
  );

  const clientOptions: [name: string, options: object][] = [0, tooLarge, ...broken].flatMap(
    (value): [string, object][] => [
      ['ttl', { ttl: value }],
      ['commandTimeout', { commandTimeout: value }],
      ['backoff.initial', { backoff: { initial: value } }],
      ['backoff.max', { backoff: { max: value } }],
      ...(value === 0 ? [] : [['shutdown.drain', { shutdown: { drain: value } }] as [string, object]]),
    ],
  );
  test.each(clientOptions)('rejects an invalid %s (%o) by name when the client is created', (name, bad) => {
    const make = (): unknown => createLockClient({ store: 'memory', ...bad });
    expect(make).toThrow(LockArgumentError);
    expect(make).toThrow(`"${name}"`);
  });

  const anyOptions: [string, (client: LockClient, options: never) => unknown][] = [
    ['run', async (client, each) => client.run('order', () => 1, each)],
    ['tryAcquire', async (client, each) => client.tryAcquire('order', each)],
    ['idempotent', async (client, each) => client.idempotent('order', () => 1, each)],
    ['guard', (client, each) => client.guard('order', () => 1, each)],
    ['elect', (client, each) => client.elect('order', each)],
    ['fence', async (client, each) => client.fence('order', 1, each)],
    ['join', async (client, each) => client.join('lock:1:1764604800000000:0:order', each)],
    ['semaphore().acquire', async (client, each) => client.semaphore('order', { permits: 1 }).acquire(each)],
    ['readWrite().write.run', async (client, each) => client.readWrite('order').write.run(() => 1, each)],
    ['serialize', async (client, each) => client.run('order', (lock) => lock.serialize(each))],
  ];

  test.each(anyOptions)('rejects options of %s that are null, a string or misspelt', async (_what, call) => {
    const client = fixture.client();
    for (const [given, message] of [
      [null, 'the options must be an object'],
      ['10s', 'the options must be an object'],
      [{ waitt: 1 }, 'unknown option "waitt"'],
    ]) {
      const error = await rejection((async () => call(client, given as never))());
      expect(error).toBeInstanceOf(LockArgumentError);
      expect(error).toMatchObject({ details: expect.stringContaining(message as string) });
    }
    await fixture.expectNothingLeft();
  });

  test.each(['take', 'permits'])('rejects null for %s instead of using the default', async (option) => {
    const call = fixture.client().acquire('order', { permits: 2, [option]: null });
    expect(await rejection(call)).toMatchObject({
      details: expect.stringMatching(`option "${option}" must be .*\\(got null\\)`),
    });
  });

  test.each([
    [{ renew: 10 }, 'from 20 ms'],
    [{ renew: 'often' }, 'a duration'],
    [{ renew: null }, 'a duration'],
    [{ renew: '16s' }, 'at most 15000 ms, half of "ttl", unless you set a longer "ttl" beside it'],
    [{ renew: '2s', ttl: '3s' }, 'at most 1500 ms, half of "ttl"'],
  ])('rejects %o, and states the allowed renewal interval', async (options, why) => {
    const message: unknown = expect.stringMatching(new RegExp(`"renew" must be .*${why}`));
    expect(await rejection(fixture.client().acquire('order', options as never))).toMatchObject({ message });
  });

  test('an error names the client for a client option, and the lock for a call option', async () => {
    expect(() => createLockClient({ store: 'memory', ttl: -1 })).toThrow(/^createLockClient: option "ttl" must be /);
    await expect(fixture.client().acquire('order', { ttl: -1 })).rejects.toThrow(
      withDetails(/^Lock "order": option "ttl" must be /),
    );
  });

  test('rejects an invalid telemetry or logger when the client is created', () => {
    const make = (options: object) => () => createLockClient({ store: 'memory', ...options });
    expect(make({ telemetry: {} })).toThrow('option "telemetry" must be an object with observe (got {})');
    expect(make({ logger: null })).toThrow('option "logger" must be an object with warn (got null)');
  });

  test.each([
    ['wait', Infinity],
    ['renew', '10s'],
    ['wait', 0],
    ['maxHold', Infinity],
    ['minHold', 0],
    ['ttl', '1.5s'],
    ['ttl', '2 minutes'],
    ['ttl', 1_000.4],
  ] as const)('accepts %s: %p', async (option, value) => {
    const client = fixture.client();
    const lock = await client.acquire('order', { [option]: value });
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('accepts ttl 30, and warns once that seconds were probably meant', async () => {
    const client = fixture.client();
    await client.run('order:1', () => 'work', { ttl: 30 });
    await client.tryRun('order:2', () => 'work', { ttl: 30 });
    await client.acquire('order:3', { ttl: 999 });
    const warned = fixture.warnings.filter((text) => text.includes('seconds'));
    expect(warned).toEqual([expect.stringMatching(/"order:1".*30 ms.*'30s'/)]);
  });

  test('reads ttl 500 as 500 ms, not 500 s', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: 500, renew: false });
    expectBetween(lock.remaining, certain(500) - 4, certain(500));
    expectBetween(await fixture.lease('order'), 499, 500);
  });

  test("accepts ttl 30 as a client's default, and warns once", async () => {
    const client = fixture.client({ ttl: 30 });
    await client.run('order:1', () => 'work');
    await client.run('order:2', () => 'work');
    expect(fixture.warnings.filter((text) => text.includes('seconds'))).toEqual([expect.stringContaining("'30s'")]);
  });

  test.each([1_000, '30ms', '0.5s'] as const)('does not warn of ttl %p', async (ttl) => {
    const client = fixture.client();
    await client.run('order', () => 'work', { ttl });
    expect(fixture.warnings.filter((text) => text.includes('seconds'))).toEqual([]);
  });
});
