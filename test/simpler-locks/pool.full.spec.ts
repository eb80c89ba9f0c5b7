import { beforeEach, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import type { LockClient, Semaphore } from 'nestjs-redis-lock';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { haveListened } from '../client/shares/listening.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';

const MINUTE = 60_000;

/** The connections of a database, the licences of a program: what there is a number of. */
class Pool {
  inside = 0;
  most = 0;

  async use(work: () => Promise<unknown> = async () => new Promise(setImmediate)): Promise<void> {
    this.most = Math.max(this.most, ++this.inside);
    try {
      await work();
    } finally {
      this.inside--;
    }
  }
}

describeWithRedisServer("Where a simpler pool fails, our semaphore doesn't:", () => {
  const fixture = LockFixture.use();
  let redis: Redis;
  let nodes: [LockClient, LockClient];
  let pool: Pool;
  /** The counter of the simpler forms. */
  let used: string;

  beforeEach(() => {
    ({ redis } = fixture);
    nodes = [fixture.client(), fixture.client()];
    pool = new Pool();
    used = `used:${fixture.prefix}`;
  });

  const semaphores = (permits: number): [Semaphore, Semaphore] => [
    nodes[0].semaphore('pool', { permits }),
    nodes[1].semaphore('pool', { permits }),
  ];

  test('a limit per process lets two nodes use twice the limit; ours counts across all nodes', async () => {
    const gate = deferred();
    const perProcess = nodes.flatMap(() => Array.from({ length: 5 }, async () => pool.use(async () => gate.promise)));
    expect(pool.most).toBe(10);
    gate.resolve();
    await Promise.all(perProcess);

    pool = new Pool();
    const both = semaphores(5);
    await Promise.all(
      Array.from({ length: 60 }, async (_, call) => both[call % 2]?.run(async () => pool.use(), { wait: '50s' })),
    );
    expect(pool.most).toBe(5);
    await fixture.expectNothingLeft();
  });

  test('GET, compare, INCR lets too many in, because all read before any increments; ours checks and takes in one step', async () => {
    const allHaveLooked = deferred();
    let looked = 0;
    const naive = async (): Promise<boolean> => {
      const count = Number(await redis.get(used));
      if (++looked === 3) allHaveLooked.resolve();
      await allHaveLooked.promise;
      if (count >= 2) return false;
      await redis.incr(used);
      return true;
    };
    expect(await Promise.all([naive(), naive(), naive()])).toEqual([true, true, true]);
    expect(Number(await redis.get(used))).toBe(3);

    const [one, other] = semaphores(2);
    const got = await Promise.all([one.tryAcquire(), other.tryAcquire(), one.tryAcquire()]);
    expect(got.filter((lock) => lock !== null)).toHaveLength(2);
  });

  test("a counter loses a dead process's permit forever; ours gets back just that permit when its lease expires", async () => {
    await redis.set(used, 2); // both permits are taken, and then one process is killed
    await redis.decr(used); // the other one gives back its own
    expect(Number(await redis.get(used))).toBe(1);
    expect(await redis.pttl(used)).toBe(-1);

    const [mine, theirs] = semaphores(2);
    const kept = await mine.acquire({ ttl: MINUTE });
    const dead = await diesHolding();
    expect((await mine.inspect()).available).toBe(0);
    const next = await theirs.acquire({ wait: '50s' });
    expect((await mine.inspect()).holders).not.toContainEqual(dead);
    expect(kept.held).toBe(true);
    await next.release();
  });

  test('one lease for the whole counter lets everyone in once a holder is slow; ours has a lease per holder', async () => {
    await redis.set(used, 2, 'PX', 100);
    await waitFor(async () => (await redis.exists(used)) === 0);
    expect(await redis.incr(used)).toBe(1); // although two are still at work

    const [one, other] = semaphores(2);
    const brief = await one.acquire({ ttl: 100, renew: false });
    const long = await one.acquire({ ttl: MINUTE });
    const next = await other.acquire({ wait: '50s', ttl: MINUTE });
    expect([brief.held, long.held, next.held]).toEqual([false, true, true]);
    expect(await other.tryAcquire()).toBeNull();
  });

  test('polling starves a caller that needs two permits; ours keeps its place in the queue, and smaller requests wait', async () => {
    // One of two permits is always taken: the next small one comes before the last one goes.
    const bigNeverFits = async (): Promise<boolean> => Number(await redis.get(used)) === 0;
    await redis.incr(used);
    for (let turn = 0; turn < 10; turn++) {
      await redis.incr(used);
      await redis.decr(used);
      expect(await bigNeverFits()).toBe(false);
    }

    const [one, other] = semaphores(2);
    await haveListened(async () => one.inspect(), one, other, { take: 2 });
    const order: string[] = [];
    const gate = deferred();
    const first = await fixture.client().semaphore('pool', { permits: 2 }).acquire();
    const big = other.run(
      async () => {
        order.push('big');
        await gate.promise;
      },
      { take: 2, wait: '50s' },
    );
    await waitFor(async () => (await one.inspect()).queued === 1);
    const small = one.run(async () => order.push('small'), { wait: '50s' });
    await waitFor(async () => (await one.inspect()).queued === 2);
    await first.release();
    await waitFor(() => order.length === 1);
    gate.resolve();
    await Promise.all([big, small]);
    expect(order).toEqual(['big', 'small']);
    await fixture.expectNothingLeft();
  });

  /** A process that takes a permit and is killed. */
  async function diesHolding(): Promise<unknown> {
    const dies = fixture.process(new URL('../support/processes/lock-process.mjs', import.meta.url), {
      hold: [{ key: 'pool', options: { permits: 2, ttl: 3_000 } }],
    });
    await dies.waitForEvent('obtained');
    const { holders } = await semaphores(2)[0].inspect();
    dies.kill('SIGKILL');
    return holders.at(-1);
  }
});
