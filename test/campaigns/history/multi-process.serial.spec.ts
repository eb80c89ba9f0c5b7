import { expect, test } from '@jest/globals';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Network } from '../../../testkit/network/network.ts';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { WorkerPool, type WorkerPoolOptions, type Member, type Outcome } from './worker-pool.js';
import { COUNTER_CLIENT } from '../../../testkit/history/fenced-counter.ts';

/** No violation, and every process that was not killed has ended by itself, without an error. */
const FLAWLESS: Outcome = { violations: [], failed: [], errors: '' };

interface Disturbed extends Partial<WorkerPoolOptions> {
  /** What stands between the processes and Redis, by their number; the others have nothing between. */
  readonly proxies?: readonly Network[];
}

describeWithRedisServer('The history of several processes has no violation', () => {
  const fixture = LockFixture.use();

  /** A pool that has come to work, and gets on with it after it was disturbed. */
  async function run(
    { proxies = [], ...options }: Disturbed,
    disturb: (pool: WorkerPool) => Promise<void>,
  ): Promise<Outcome> {
    const { url } = fixture.server;
    const servers = (process: number): { connection: string } => ({ connection: proxies[process]?.url ?? url });
    const { prefix } = fixture;
    const pool = new WorkerPool({ servers, prefix, counterUrl: url, ...options }, (script, config) =>
      fixture.process(script, config),
    );
    await pool.progress(3, 50);
    await disturb(pool);
    await pool.progress(3, 50);
    const outcome = await pool.finish();
    await fixture.expectNothingLeft();
    return outcome;
  }

  async function breakConnections(times: number): Promise<void> {
    for (let round = 0; round < times; round++) {
      const clients = String(await fixture.redis.client('LIST'))
        .trim()
        .split('\n');
      const theirs = clients.filter(
        (client) => /cmd=(evalsha|subscribe|publish)/.test(client) && !client.includes(` name=${COUNTER_CLIENT} `),
      );
      const [, id] = /^id=(\d+)/.exec(theirs[Math.floor(Math.random() * theirs.length)] ?? '') ?? [];
      if (id) await fixture.redis.client('KILL', 'ID', id);
      await sleep(60);
    }
  }

  const anyOf = (members: readonly Member[]): Member => members[Math.floor(Math.random() * members.length)] as Member;

  /** Everything that can happen to processes and to their ways to Redis, one after the other. */
  async function disturb(pool: WorkerPool, [late, latest]: readonly Network[]): Promise<void> {
    await pool.progress(10, 100);
    // Longer than a lease, and than a grant that nobody has confirmed.
    for (const ms of [700, 3_300]) {
      const { process } = anyOf(pool.members);
      process.kill('SIGSTOP');
      await sleep(ms);
      process.kill('SIGCONT');
      await pool.progress(1, 10);
    }
    // Now and then beyond a lease, and beyond the confirmation of a grant.
    const mostly = (often: number, seldom: number) => (): number =>
      Math.random() * (Math.random() < 0.95 ? often : seldom);
    late?.delay('answers', mostly(20, 2_500));
    latest?.delay('messages', mostly(50, 5_000));
    latest?.delay('commands', mostly(5, 1_000));
    await breakConnections(10);
    await pool.progress(1, 50);
    late?.delay('answers', () => 0);
    latest?.delay('messages', () => 0);
    latest?.delay('commands', () => 0);
    anyOf(pool.members).kill();
    await pool.progress(3, 50);
  }

  test('without faults', async () => {
    const outcome = await run({}, async (pool) => pool.progress(30, 300));
    expect(outcome).toEqual(FLAWLESS);
  });

  test('with one key and only fair callers', async () => {
    const outcome = await run({ keys: ['one'], fair: 1 }, async (pool) => pool.progress(15, 150));
    expect(outcome).toEqual(FLAWLESS);
  });

  test('with every kind of lock, fair callers and several keys, while processes stop and die, connections break, and replies and messages are late', async () => {
    const proxies = [await fixture.proxy(), await fixture.proxy()];
    const keys = ['one', 'other', 'pool', 'document'];
    const kinds = { pool: 'semaphore', document: 'read/write' } as const;
    const options = { keys, kinds, fair: 0.2, together: 0.2, callers: 6, proxies };
    expect(await run(options, async (pool) => disturb(pool, proxies))).toEqual(FLAWLESS);
  }, 120_000);
});
