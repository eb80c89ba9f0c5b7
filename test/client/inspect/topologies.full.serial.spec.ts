import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { startCluster, startNodes, startSentinelGroup } from '../../../testkit/topologies/index.ts';
import { ChildProcess, type ChildEvent } from '../../support/processes/child-process.js';
import { ClientFixture } from '../../support/fixtures/client-fixture.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

interface Servers {
  readonly options: Partial<LockClientOptions>;
  stop(): Promise<unknown>;
}

const ROUNDS = 20;

/** It takes a few ms; the margin is for a busy machine. */
const AT_ONCE_MS = 1_000;

const TOPOLOGIES: readonly (readonly [name: string, start: () => Promise<Servers>])[] = [
  ['one Redis', async () => ofNodes(1, ([connection = '']) => ({ connection }))],
  [
    'Sentinel',
    async () => {
      const group = await startSentinelGroup();
      return { options: { connection: group.connection }, stop: group.stop };
    },
  ],
  [
    'a Cluster',
    async () => {
      const cluster = await startCluster();
      return { options: { connection: { cluster: cluster.seeds } }, stop: async () => cluster.stop() };
    },
  ],
  ['Redlock', async () => ofNodes(3, (nodes) => ({ nodes, nodeTimeout: '1s' }))],
];

async function ofNodes(count: number, options: (urls: string[]) => Partial<LockClientOptions>): Promise<Servers> {
  const nodes = await startNodes(count);
  return {
    options: options(nodes.map(({ url }) => url)),
    stop: async () => Promise.all(nodes.map(async (node) => node.stop())),
  };
}

describeWithRedisServer('Inspecting and force-releasing locks', () => {
  describe.each(TOPOLOGIES)('on %s', (name, start) => {
    let servers: Servers;
    const fixture = ClientFixture.of(() => ({ ...servers.options, commandTimeout: LONG_COMMAND_TIMEOUT }));
    beforeAll(async () => {
      servers = await start();
    });
    afterAll(async () => servers.stop());

    test(`notifies a holder in another process at once, ${ROUNDS} times out of ${ROUNDS}`, async () => {
      const admin = fixture.client();
      const warmUp = await admin.acquire('warm-up', { ttl: '1m', wait: '20s' });
      const config = { ...servers.options, prefix: fixture.prefix, commandTimeout: LONG_COMMAND_TIMEOUT };
      const holder = ChildProcess.start(new URL('holder.mjs', import.meta.url), config);
      fixture.closeLater(() => holder.kill('SIGKILL'));
      await waitFor(async () => (await admin.inspect('warm-up')).waiters[0]?.listening);
      await warmUp.release();
      const said = async (event: string, round: number): Promise<ChildEvent> =>
        waitFor(() => holder.events.find((each) => each.event === event && each['round'] === round), {
          timeoutMs: 30_000,
        });
      for (let round = 0; round < ROUNDS; round++) {
        await said('held', round);
        const sentAt = performance.timeOrigin + performance.now();
        const { released } = await admin.forceRelease('order');
        expect(released).toMatchObject([{ told: true, noticesWithinMs: 0 }]);
        expect(released[0]?.nodes !== undefined).toBe(name === 'Redlock');
        const { at, reason } = await said('aborted', round);
        expect(reason).toBe('forced');
        expect(Number(at) - sentAt).toBeLessThan(AT_ONCE_MS);
      }
    });

    test('lists the locks of all servers once each, with their holders and waiters', async () => {
      const [holder, next, admin] = [fixture.client(), fixture.client(), fixture.client()];
      const keys = Array.from({ length: 100 }, (_, n) => `order:${n}`);
      const locks = await Promise.all(keys.map(async (key) => holder.acquire(key, { ttl: '1m', wait: '20s' })));
      const waiting = next.acquire('order:7', { wait: '1m' });
      await waitFor(async () => (await admin.inspect('order:7')).waiters[0]?.listening);
      const found = [];
      let cursor: string | undefined;
      do {
        const page = await admin.list({ match: 'order:*', limit: 7, cursor });
        found.push(...page.locks);
        cursor = page.cursor;
      } while (cursor !== undefined);
      expect(found.map(({ key }) => key).sort()).toEqual(keys.sort());
      const tokens = found.map(({ key, holders }) => [key, holders.map(({ token }) => token)] as const);
      expect(new Map(tokens)).toEqual(new Map(locks.map(({ key, fencingToken }) => [key, [fencingToken]])));
      expect(found.find(({ key }) => key === 'order:7')).toMatchObject({ waiting: 1, waiters: [{ listening: true }] });
      await Promise.all(locks.map(async (lock) => lock.release()));
      await (await waiting).release();
      expect((await admin.list()).locks).toEqual([]);
    });
  });
});
