import { expect, test } from '@jest/globals';
import type { LockClient, LockClientOptions, LockOptions } from 'nestjs-redis-lock';
import { startNodes } from '../../../scripts/lib/topologies/index.mjs';
import type { ChildProcess } from '../../support/child-process.js';
import { LockFixture } from '../../support/lock-fixture.js';
import { describeWithRedisServer } from '../../support/redis.js';

const PUPPET = new URL('../../support/puppet.mjs', import.meta.url);
const TTL_MS = 3_000;
const BLOCKED_MS = 3 * TTL_MS;
/** The application's preloads aren't meant for another thread. */
const PRELOAD = 'import { isMainThread } from "node:worker_threads"; if (!isMainThread) process.exit(1)';
const ENV = { NODE_OPTIONS: `--import "data:text/javascript,${encodeURIComponent(PRELOAD)}"` };

interface Others {
  /** The holder's options. */
  readonly options?: LockOptions;
  /** The options of both processes. */
  readonly both?: LockOptions;
  readonly others?: LockClient;
}

describeWithRedisServer('A process whose event loop is blocked for three leases', () => {
  const fixture = LockFixture.use();

  /**
   * Lets a process hold a key. Returns whether another process got it while the event loop was blocked, and how the
   * work ended.
   */
  async function outcomeOf(
    key: string,
    client: Partial<LockClientOptions>,
    { options = {}, both = {}, others = fixture.client() }: Others = {},
  ): Promise<[key: string, outcome: unknown[]]> {
    const hold = [{ key, options: { ttl: TTL_MS, ...options, ...both } }];
    const holder = fixture.process(PUPPET, { client: { maxBlocked: '1h', ...client }, hold }, ENV);
    await holder.waitForEvent('obtained');
    holder.writeLine(`block ${BLOCKED_MS}`);
    await holder.waitForEvent('blocking');
    const other = await others.tryAcquire(key, { wait: BLOCKED_MS - TTL_MS / 2, ...both });
    await holder.waitForEvent('awake');
    await other?.release();
    return [key, [other ? 'in' : 'out', ...(await endOf(holder, key))]];
  }

  /** Lets a process hold a key, which is taken away while its event loop is blocked. Returns how the work ended. */
  async function takenAway(key: string): Promise<[key: string, outcome: unknown[]]> {
    const client = { watchdog: 'thread' };
    const holder = fixture.process(PUPPET, { client, hold: [{ key, options: { ttl: TTL_MS } }] });
    await holder.waitForEvent('obtained');
    holder.writeLine(`block ${BLOCKED_MS}`);
    await holder.waitForEvent('blocking');
    await fixture.client().forceRelease(key, { by: 'test' });
    await holder.waitForEvent('awake');
    return [key, await endOf(holder, key)];
  }

  async function endOf(holder: ChildProcess, key: string): Promise<unknown[]> {
    holder.writeLine(`release ${key}`);
    const { event, code } = await Promise.race([holder.waitForEvent('done'), holder.waitForEvent('failed')]);
    return [event, code];
  }

  // The cases run in parallel, because they only wait.
  test('keeps its lock if the watchdog has a thread, unless it was taken away', async () => {
    const servers = await startNodes(3);
    servers.forEach((server) => fixture.closeLater(async () => server.stop()));
    const nodes = servers.map(({ url }) => url);
    const majority = fixture.client({ connection: undefined, nodes });
    const thread = { watchdog: 'thread' } as const;
    const outcomes = await Promise.all([
      outcomeOf('with-thread', thread),
      outcomeOf('without', { watchdog: 'main' }),
      outcomeOf('permit', thread, { both: { permits: 1 } }),
      outcomeOf('nodes', { ...thread, nodes }, { others: majority }),
      outcomeOf('max-blocked', { ...thread, maxBlocked: '1s' }),
      outcomeOf('max-hold', thread, { options: { maxHold: TTL_MS + 500 } }),
      takenAway('taken'),
    ]);
    expect(Object.fromEntries(outcomes)).toEqual({
      'with-thread': ['out', 'done', undefined],
      without: ['in', 'failed', 'LOCK_LOST'],
      permit: ['out', 'done', undefined],
      nodes: ['out', 'done', undefined],
      'max-blocked': ['in', 'failed', 'LOCK_LOST'],
      'max-hold': ['in', 'failed', 'LOCK_LOST'],
      taken: ['failed', 'LOCK_LOST'],
    });
  });
});
