import { beforeEach, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import type { LockClient } from 'nestjs-redis-lock';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { aborted, rejection } from '../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';

interface Receipt {
  readonly order: string;
  readonly charge: number;
}

/** A payment provider: it charges on every call, unless it gets an idempotency key of its own. */
class Provider {
  /** What every charge waits for. */
  gate: Promise<void> = Promise.resolve();
  failures = 0;

  constructor(
    private readonly redis: Redis,
    private readonly name: string,
  ) {}

  async charge(order: string): Promise<Receipt> {
    await this.gate;
    if (this.failures-- > 0) throw new Error('declined');
    return { order, charge: await this.redis.incr(this.name) };
  }

  /** The same charge for the same key, however often: what a unique index does as well. */
  async chargeOnce(order: string): Promise<Receipt> {
    if (await this.redis.hsetnx(`${this.name}:once`, order, '1')) return this.charge(order);
    return { order, charge: await this.charges() };
  }

  async charges(): Promise<number> {
    return Number(await this.redis.get(this.name));
  }
}

describeWithRedisServer("Where simpler idempotent calls fail, ours don't:", () => {
  const fixture = LockFixture.use();
  let provider: Provider;
  let nodes: [LockClient, LockClient];
  let redis: Redis;
  let done: string;

  beforeEach(() => {
    ({ redis } = fixture);
    provider = new Provider(redis, `provider:${fixture.prefix}`);
    nodes = [fixture.client(), fixture.client()];
    done = `done:${fixture.prefix}`;
  });

  /** The callback of one payment, delivered to two nodes at once. */
  async function deliverTwice(callback: (node: LockClient) => Promise<unknown>): Promise<unknown[]> {
    return Promise.all(nodes.map(async (node) => callback(node)));
  }

  const pay = async (node: LockClient): Promise<Receipt> =>
    node.idempotent('payment:7', async () => provider.charge('7'), { keep: '24h' });

  test('check, then act: both calls pass the check and charge twice; ours charges once', async () => {
    const bothHaveLooked = deferred();
    let looked = 0;
    await deliverTwice(async () => {
      const isDone = await redis.exists(done);
      if (++looked === 2) bothHaveLooked.resolve();
      await bothHaveLooked.promise;
      if (!isDone) await provider.charge('7');
      await redis.set(done, '1');
    });
    expect(await provider.charges()).toBe(2);

    const [first, second] = await deliverTwice(pay);
    expect(first).toEqual({ order: '7', charge: 3 });
    expect(second).toEqual(first);
    expect(await provider.charges()).toBe(3);
  });

  test('a lock alone serializes the calls but charges twice; ours checks again under the lock', async () => {
    await deliverTwice(async (node) => node.run('order:7', async () => provider.charge('7')));
    expect(await provider.charges()).toBe(2);
    await deliverTwice(pay);
    expect(await provider.charges()).toBe(3);
  });

  test('SET NX, then the work: the second call gets no result, and a failed first call blocks every retry', async () => {
    provider.failures = 1;
    const mark = async (): Promise<Receipt | undefined> =>
      (await redis.set(done, '1', 'EX', 86_400, 'NX')) ? provider.charge('7') : undefined;
    expect(await rejection(mark())).toMatchObject({ message: 'declined' });
    expect(await mark()).toBeUndefined();
    expect(await provider.charges()).toBe(0);

    provider.failures = 1;
    expect(await rejection(pay(nodes[0]))).toMatchObject({ message: 'declined' });
    expect(await deliverTwice(pay)).toEqual([1, 1].map((charge) => ({ order: '7', charge })));
  });

  test('a second delivery that arrives while the first is running waits for its receipt', async () => {
    const gate = deferred();
    provider.gate = gate.promise;
    const both = deliverTwice(pay);
    await waitFor(async () => (await redis.zcard(`${fixture.redisKey('payment:7')}:queue`)) === 1);
    gate.resolve();
    expect(await both).toEqual([1, 1].map((charge) => ({ order: '7', charge })));
  });

  test('if the lease expires while the work is paused, the late result is not stored, and the provider must reject the charge', async () => {
    const [paused, next] = nodes;
    const [begun, gate] = [deferred(), deferred()];
    const late = paused.idempotent(
      'payment:7',
      async () => {
        begun.resolve();
        await gate.promise;
        return provider.charge('7');
      },
      { ttl: '2s', renew: false },
    );
    await begun.promise;
    expect(await next.idempotent('payment:7', async () => provider.charge('7'), { wait: '30s' })).toMatchObject({
      charge: 1,
    });
    gate.resolve();
    expect(await rejection(late)).toMatchObject({ code: 'LOCK_LOST', result: { order: '7', charge: 2 } });
    expect(await pay(paused)).toEqual({ order: '7', charge: 1 });
  });

  test('a node that dies between charging and storing the result charges twice, unless the provider receives the key', async () => {
    const dies = async (charge: () => Promise<Receipt>): Promise<void> => {
      const dying = nodes[0].idempotent(
        'payment:7',
        async (lock) => {
          await charge();
          // As the process of a holder that is gone: its lease ends, and nothing more comes from it.
          await aborted(lock);
        },
        { ttl: '2s', renew: false },
      );
      expect(await rejection(dying)).toMatchObject({ code: 'LOCK_LOST' });
    };
    await dies(async () => provider.charge('7'));
    await nodes[1].idempotent('payment:7', async () => provider.charge('7'), { keep: 1 });
    expect(await provider.charges()).toBe(2);

    await waitFor(async () => (await redis.exists(`${fixture.redisKey('payment:7')}:answer`)) === 0);
    await dies(async () => provider.chargeOnce('7'));
    await nodes[1].idempotent('payment:7', async () => provider.chargeOnce('7'));
    expect(await provider.charges()).toBe(3);
  });
});
