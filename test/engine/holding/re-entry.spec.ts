import { describe, expect, test } from '@jest/globals';
import { currentLock, LockBusyError, LockLostError, type LockClient, type LockHandle } from 'nestjs-redis-lock/core';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { deferred } from '../../support/time/wait-for.js';

describeWithRedis('Re-entry', () => {
  const fixture = LockFixture.use();

  test('the outer call keeps the lock and continues when the inner work throws', async () => {
    const client = fixture.client();
    const own = new Error('Inner');
    const value = await client.run('order', async (a) => {
      expect(await rejection(client.run('order', () => Promise.reject(own)))).toBe(own);
      expect(a.held).toBe(true);
      expect(await fixture.holds('order')).toHaveLength(1);
      return 'outer';
    });
    expect(value).toBe('outer');
    await fixture.expectNothingLeft();
  });

  test('three levels with another key in between create one hold per key', async () => {
    const client = fixture.client();
    await client.run('order', async (a) =>
      client.run('stock', async () =>
        client.run('order', async (c) => {
          expect(c.fencingToken).toBe(a.fencingToken);
          expect(currentLock('stock').fencingToken).not.toBe(a.fencingToken);
          expect(await fixture.holds('order')).toHaveLength(1);
        }),
      ),
    );
    await fixture.expectNothingLeft();
  });

  test('a nested call rejects if the outer lock is lost, and does not acquire it again', async () => {
    const client = fixture.client();
    const error = await rejection(
      client.run('order', async (lock) => {
        await fixture.redis.del(fixture.redisKey('order'));
        await rejection(lock.extend());
        let ran = false;
        const inner = await rejection(client.run('order', () => (ran = true)));
        expect(inner).toBeInstanceOf(LockLostError);
        expect(ran).toBe(false);
        expect(await rejection(client.acquire('order'))).toBeInstanceOf(LockLostError);
        expect(await fixture.isFree('order')).toBe(true);
      }),
    );
    expect(error).toBeInstanceOf(LockLostError);
    await fixture.expectNothingLeft();
  });

  test('a nested call with reentrant: false waits like any other caller', async () => {
    const client = fixture.client();
    await client.run('order', async () => {
      const error = await rejection(client.run('order', () => 'never', { reentrant: false, wait: 0 }));
      expect(error).toBeInstanceOf(LockBusyError);
    });
    await fixture.expectNothingLeft();
  });

  /** As in an application, one service handles many requests. */
  class OrderService {
    running = 0;
    most = 0;
    readonly tokens = new Set<number>();

    constructor(private readonly locks: LockClient) {}

    async buy(): Promise<void> {
      await this.locks.run(
        'order',
        async (lock) => {
          this.most = Math.max(this.most, ++this.running);
          this.tokens.add(lock.fencingToken);
          // This await gives every other request a chance to interleave.
          await fixture.redis.ping();
          await this.check();
          this.running--;
        },
        { wait: '1m' },
      );
    }

    private async check(): Promise<void> {
      await this.locks.run('order', async () => fixture.redis.ping());
    }
  }

  test('requests on one service object exclude each other', async () => {
    const service = new OrderService(fixture.client());
    await Promise.all(Array.from({ length: 20 }, async () => service.buy()));
    expect(service.most).toBe(1);
    expect(service.tokens.size).toBe(20);
    await fixture.expectNothingLeft();
  });

  test('a request waits until the request that holds the lock has ended', async () => {
    const client = fixture.client();
    const [inside, finish] = [deferred(), deferred()];
    const steps: string[] = [];
    const first = client.run('order', async () => {
      inside.resolve();
      await finish.promise;
      steps.push('first ends');
    });
    await inside.promise;
    const second = client.run('order', () => steps.push('second begins'), { wait: '1m' });
    expect(await rejection(client.run('order', () => steps.push('never'), { wait: 100 }))).toMatchObject({
      code: 'LOCK_TIMEOUT',
    });
    finish.resolve();
    await Promise.all([first, second]);
    expect(steps).toEqual(['first ends', 'second begins']);
    await fixture.expectNothingLeft();
  });

  test('requests that inherit the context of a lock that has ended exclude each other', async () => {
    const client = fixture.client();
    const service = new OrderService(client);
    const late = deferred();
    let requests: Promise<void>[] = [];
    await client.run('other', () => {
      // This happens with a connection pool or an event emitter that was created inside a lock.
      requests = [late.promise.then(async () => service.buy()), late.promise.then(async () => service.buy())];
    });
    late.resolve();
    await Promise.all(requests);
    expect(service.most).toBe(1);
    expect(service.tokens.size).toBe(2);
    await fixture.expectNothingLeft();
  });

  test('two nested calls in Promise.all run one after the other', async () => {
    const client = fixture.client();
    const steps: string[] = [];
    const b = async (name: string): Promise<unknown> =>
      client.run('order', async () => {
        steps.push(`${name} begins`);
        for (let n = 0; n < 5; n++) await fixture.redis.ping();
        steps.push(`${name} ends`);
      });
    await client.run('order', async (a) => {
      await Promise.all([b('first'), b('second'), b('third')]);
      expect(a.held).toBe(true);
      expect(await fixture.holds('order')).toHaveLength(1);
    });
    const inTurn = ['first', 'second', 'third'].flatMap((name) => [`${name} begins`, `${name} ends`]);
    expect(steps).toEqual(inTurn);
    await fixture.expectNothingLeft();
  });

  test('two parallel nested calls that each nest again run one after the other, without a deadlock', async () => {
    const client = fixture.client();
    const steps: string[] = [];
    const b = async (name: string): Promise<unknown> =>
      client.run('order', async () => {
        steps.push(name);
        await client.run('order', async () => fixture.redis.ping());
        steps.push(name);
      });
    await client.run('order', async () => Promise.all([b('first'), b('second')]));
    expect(steps).toEqual(['first', 'first', 'second', 'second']);
    await fixture.expectNothingLeft();
  });

  test('the second of two nested calls gets busy if it does not wait', async () => {
    const client = fixture.client();
    const first = deferred();
    await client.run('order', async () => {
      const [, error] = await Promise.all([
        client.run('order', async () => first.promise),
        rejection(client.run('order', () => 'never', { wait: 0 })).finally(() => first.resolve()),
      ]);
      expect(error).toBeInstanceOf(LockBusyError);
      expect(fixture.warnings).toEqual([]);
    });
    await fixture.expectNothingLeft();
  });
});

describe('Re-entry across the locking APIs', () => {
  const fixture = VirtualFixture.use();

  /** Every way to take the lock for a piece of work. */
  const ways: Record<string, (client: LockClient, work: (lock: LockHandle) => Promise<unknown>) => Promise<unknown>> = {
    run: async (client, work) => client.run('order', work),
    'tryRun with wait 0': async (client, work) => client.tryRun('order', work),
    'acquire and handle.run': async (client, work) => {
      await using lock = await client.acquire('order');
      return await lock.run(async () => work(lock));
    },
    'tryAcquire and handle.run': async (client, work) => {
      await using lock = await client.tryAcquire('order');
      if (!lock) throw new Error('Not obtained');
      return await lock.run(async () => work(lock));
    },
  };
  const nestings = Object.keys(ways).flatMap((outer) => Object.keys(ways).map((inner) => [outer, inner] as const));
  const way = (name: string): (typeof ways)[string] => ways[name] as (typeof ways)[string];

  test.each(nestings)(
    '%s with a nested %s on the same key does not deadlock, and keeps its token afterwards',
    async (outer, inner) => {
      const client = fixture.client();
      const log = await fixture.commandLog();
      const seen: { tokens: number[]; holds: string[][] } = { tokens: [], holds: [] };
      const look = async (lock: LockHandle): Promise<void> => {
        seen.tokens.push(lock.fencingToken, currentLock('order').fencingToken);
        seen.holds.push(await fixture.holds('order'));
      };
      await way(outer)(client, async (a) => {
        await look(a);
        await way(inner)(client, look);
        await look(a);
        expect(a.held).toBe(true);
        expect(await fixture.client().tryAcquire('order')).toBeNull();
      });

      expect(new Set(seen.tokens).size).toBe(1);
      expect(seen.holds).toHaveLength(3);
      expect(new Set(seen.holds.map(String)).size).toBe(1);
      const ours = (await log.calls()).filter(({ args }) => seen.holds[0]?.[0]?.startsWith(args[0] ?? ''));
      expect(ours.map(({ script }) => script)).toEqual(['acquire', 'release']);
      await fixture.expectNothingLeft();
    },
  );
});
