import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockKeys, LockOptions } from 'nestjs-redis-lock/core';
import { expectBetween } from '../../support/assertions/bounds.js';
import { timed } from '../../support/assertions/outcomes.js';
import { VirtualFixture, type Backend } from '../../support/virtual/virtual-fixture.js';

const codeOf = async (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ran',
    (error: { code: string }) => error.code,
  );

async function connectedClient(fixture: VirtualFixture): Promise<LockClient> {
  const client = fixture.client();
  await client.run('warm-up', () => undefined);
  return client;
}

/** Stalls a process before its commands have left. They take 1 ms more, so their replies come after overdue timers. */
async function stallInWrite(fixture: VirtualFixture, client: LockClient, ms: number, call?: () => void): Promise<void> {
  const restore = fixture.cutOff(client);
  call?.();
  await fixture.sleep(1);
  await fixture.block(client, ms);
  await fixture.sleep(1);
  restore();
}

describe.each<Backend>(['redis', 'redlock'])('On a healthy %s, a caller whose process stalls', (backend) => {
  const fixture = VirtualFixture.use(backend);
  const kinds: [LockKeys, LockOptions][] = [
    ['a', {}],
    [['a', 'b'], {}],
  ];
  if (backend === 'redis') kinds.push(['a', { fair: true }], ['a', { permits: 1 }], ['a', { mode: 'write' }]);

  describe.each(kinds)('on %j with %j', (keys, options) => {
    async function stalledCall(client: LockClient, stallMs: number): Promise<string> {
      let outcome!: Promise<string>;
      await stallInWrite(fixture, client, stallMs, () => {
        outcome = codeOf(client.run(keys, () => undefined, { ...options, wait: 300 }));
      });
      return outcome;
    }

    test.each([400, 900])('gets a free lock after %d ms, although its wait is 300 ms', async (stallMs) => {
      expect(await stalledCall(await connectedClient(fixture), stallMs)).toBe('ran');
    });

    test.each([400, 900])('times out behind a holder after %d ms', async (stallMs) => {
      await fixture.client().acquire('a', options);
      expect(await stalledCall(await connectedClient(fixture), stallMs)).toBe('LOCK_TIMEOUT');
    });
  });
});

describe('A caller whose process stalls', () => {
  const fixture = VirtualFixture.use();

  describe.each([20, 120])('until %d ms after its deadline', (overdueMs) => {
    test.each<[LockKeys, LockOptions]>([
      ['a', {}],
      ['a', { fair: true }],
      ['a', { permits: 1 }],
      [['a', 'b'], {}],
    ])('times out behind a holder of %j with %j, although its last poll is under way', async (keys, options) => {
      const client = await connectedClient(fixture);
      await fixture.client().acquire('a', options);
      const waiting = codeOf(client.acquire(keys, options));
      await fixture.sleep(4_200);
      const restore = fixture.cutOff(client);
      await fixture.sleep(100);
      await fixture.block(client, 700 + overdueMs);
      await fixture.sleep(1);
      restore();
      expect(await waiting).toBe('LOCK_TIMEOUT');
    });
  });

  test('times out if the attempt for its other key then reaches Redis too late', async () => {
    const [client, holder] = [await connectedClient(fixture), fixture.client()];
    const [first] = await Promise.all([holder.acquire('a'), holder.acquire('b')]);
    fixture.latency = 10;
    const waiting = codeOf(client.acquire(['a', 'b']));
    await fixture.sleep(4_900);
    const turn = new Promise((resolve) => client.events.once('acquired', resolve));
    void first.release();
    await turn;
    fixture.stallServers(400);
    await fixture.sleep(1);
    await fixture.block(client, 450);
    expect(await waiting).toBe('LOCK_TIMEOUT');
  });

  test('does its idempotent work', async () => {
    const client = await connectedClient(fixture);
    let result!: Promise<string>;
    await stallInWrite(fixture, client, 1_100, () => {
      result = client.idempotent('order', () => 'paid', { wait: 1_000 });
    });
    expect(await result).toBe('paid');
  });

  test('runs its task, although the stall has used up the time until the next tick', async () => {
    const client = await connectedClient(fixture);
    let runs = 0;
    const task = client.guard('report', () => void runs++, { every: '1s' });
    fixture.stallServers(1_100);
    const tick = task();
    await fixture.sleep(0.5);
    await fixture.block(client, 1_200);
    await tick;
    expect(runs).toBe(1);
  });

  test('gets no extra time if Redis has said that the lock is held', async () => {
    const client = await connectedClient(fixture);
    await fixture.client().acquire('a');
    const waiting = timed(async () => codeOf(client.acquire('a', { wait: 300 })));
    await fixture.sleep(200);
    await fixture.block(client, 200);
    const { result, ms } = await waiting;
    expect([result, Math.round(ms / 10)]).toEqual(['LOCK_TIMEOUT', 40]);
  });
});

describe('On a healthy Redis, a backlog of callers', () => {
  const fixture = VirtualFixture.use();

  test.each<LockOptions>([{ mode: 'read' }, { permits: 20 }])(
    'with %j times out, although there is room',
    async (options) => {
      const client = await connectedClient(fixture);
      fixture.latency = 10;
      const call = async () => codeOf(client.run('a', () => undefined, { ...options, renew: false, wait: 100 }));
      expect(new Set(await Promise.all(Array.from({ length: 300 }, call)))).toEqual(new Set(['ran', 'LOCK_TIMEOUT']));
    },
  );
});

describe('At the start of an outage,', () => {
  const fixture = VirtualFixture.use();

  test.each<[LockOptions, string]>([
    [{ permits: 10 }, 'LOCK_UNAVAILABLE'],
    [{ permits: 10, fair: true }, 'LOCK_UNAVAILABLE'],
    [{ permits: 10, take: 5 }, 'LOCK_UNAVAILABLE'],
    [{ mode: 'read' }, 'LOCK_UNAVAILABLE'],
    [{ permits: 1 }, 'timeout'],
    [{ permits: 10, take: 6 }, 'timeout'],
    [{ mode: 'write' }, 'timeout'],
  ])('a short wait beside a holder in the same process, with %j, ends with %s', async (options, expected) => {
    const client = fixture.client();
    await client.acquire('a', options);
    fixture.cutOff(client);
    const outcome = await client
      .tryRun('a', () => undefined, { ...options, wait: 300 })
      .then(
        (result) => result.ran || result.reason,
        (error: { code: string }) => error.code,
      );
    expect(outcome).toBe(expected);
  });

  test.each([
    [0, 700],
    [100, 900],
    [600, 1_550],
  ])('a caller that stalls until %d ms after its wait of 700 ms fails after %d ms', async (overdueMs, expected) => {
    const client = await connectedClient(fixture);
    fixture.cutOff(client);
    const waiting = timed(async () => codeOf(client.acquire('a', { wait: 700 })));
    await fixture.sleep(100);
    await fixture.block(client, 600 + overdueMs);
    const { result, ms } = await waiting;
    expect(result).toBe('LOCK_UNAVAILABLE');
    expectBetween(ms, expected, expected + 5);
  });

  test.each<LockKeys[]>([['a'], [['a', 'b']]])(
    'a stall gives %j no extra time once Redis has refused a command',
    async (keys) => {
      const client = await connectedClient(fixture);
      for (const server of fixture.servers) server.refusal = 'OOM';
      const waiting = timed(async () => codeOf(client.acquire(keys, { wait: 300 })));
      await fixture.sleep(200);
      await fixture.block(client, 300);
      const { result, ms } = await waiting;
      expect([result, Math.round(ms / 10)]).toEqual(['LOCK_UNAVAILABLE', 50]);
    },
  );

  test('a caller that stalls again and again gets extra time only twice', async () => {
    const client = await connectedClient(fixture);
    fixture.cutOff(client);
    const waiting = timed(async () => codeOf(client.acquire('a', { wait: 100 })));
    for (let stalls = 0; stalls < 5; stalls++) {
      await fixture.sleep(1);
      await fixture.block(client, 199);
    }
    const { result, ms } = await waiting;
    expect([result, Math.round(ms / 10)]).toEqual(['LOCK_UNAVAILABLE', 60]);
  });

  test('a stall does not make a caller behind a holder miss the outage', async () => {
    const client = fixture.client();
    await fixture.client().acquire('a');
    const waiting = codeOf(client.acquire('a'));
    await fixture.sleep(4_200);
    fixture.cutOff(client);
    await fixture.sleep(700);
    await fixture.block(client, 200);
    expect(await waiting).toBe('LOCK_UNAVAILABLE');
  });
});
