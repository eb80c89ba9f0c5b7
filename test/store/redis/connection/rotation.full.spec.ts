import { expect, test } from '@jest/globals';
import { Cluster } from 'ioredis';
import type { LockClient, LockClientOptions, RedisCredentials } from 'nestjs-redis-lock';
import { Network } from '../../../../testkit/network/network.ts';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { ask } from '../../../../testkit/topologies/ask.ts';
import { startCluster, startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { rotatePassword } from '../../../support/servers/acl.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

const LOCK_PROCESS = new URL('../../../support/processes/lock-process.mjs', import.meta.url);

describeWithRedisServer('A held lock and its queue survive a password rotation', () => {
  const fixture = LockFixture.use();
  let password = '';

  /** Without the credentials, nobody can lock or read the slots. */
  async function closeToOthers(servers: readonly RedisServer[]): Promise<void> {
    for (const server of servers) await ask(server, 'ACL', 'SETUSER', 'default', '-@scripting', '-cluster');
  }

  /** How the release ends, of a lock that was held and of one that was waited for during a rotation. */
  async function outcomesOf(options: Partial<LockClientOptions>, rotate: () => Promise<unknown>): Promise<string[]> {
    const client = (): LockClient => fixture.client({ wait: '30s', ...options });
    password = 'first';
    await rotate();
    const lock = await client().acquire('order');
    const waiter = client();
    const next = waiter.acquire('order');
    await waitFor(async () => (await waiter.inspect('order')).waiting > 0);
    password = 'second';
    await rotate();
    await lock.extend();
    return [await lock.release(), await (await next).release()];
  }

  const credentials = async (): Promise<RedisCredentials> => ({ username: 'app', password });

  test('with Sentinels, and replicas that acknowledge', async () => {
    const { connection, nodes, stop } = await startSentinelGroup({ replicas: 1, sentinels: 1, downAfterMs: 30_000 });
    fixture.closeLater(stop);
    await closeToOthers(nodes);
    const replicas = { ack: 1, timeout: '10s' } as const;
    const outcomes = await outcomesOf({ connection, credentials, replicas }, async () =>
      rotatePassword(nodes, password),
    );
    expect(outcomes).toEqual(['released', 'released']);
  });

  test.each(['a function', "the user's client"])(
    'in a Cluster, with %s, and the slots are still read',
    async (kind) => {
      const cluster = await startCluster({ masters: 1, replicasPerMaster: 0 });
      fixture.closeLater(async () => cluster.stop());
      const { nodes, seeds } = cluster;
      await closeToOthers(nodes);
      const own = new Cluster(seeds, { lazyConnect: true, redisOptions: { username: 'app' } });
      const options = kind === 'a function' ? { connection: { cluster: seeds }, credentials } : { connection: own };
      const outcomes = await outcomesOf(options, async () => {
        Object.assign(own.options.redisOptions ?? {}, { password });
        await rotatePassword(nodes, password);
      });
      expect(outcomes).toEqual(['released', 'released']);
      const node = nodes[0] as RedisServer;
      await ask(node, 'CONFIG', 'RESETSTAT');
      await waitFor(async () => /cluster\S*:calls=[1-9]/.test(String(await ask(node, 'INFO', 'commandstats'))));
    },
  );

  test('with Redlock, where each server has its own password', async () => {
    const servers = await Promise.all([0, 1, 2].map(async () => fixture.ownRedis()));
    await closeToOthers(servers);
    const outcomes = await outcomesOf(
      {
        connection: undefined,
        nodes: servers.map(({ url }) => url),
        nodeTimeout: '2s',
        credentials: ({ node }) => ({ username: 'app', password: `${password}-${node}` }),
      },
      async () => Promise.all(servers.map(async (server, node) => rotatePassword([server], `${password}-${node}`))),
    );
    expect(outcomes).toEqual(['released', 'released']);
  });

  test("in the watchdog's thread, which reconnects while the event loop is blocked", async () => {
    const server = await fixture.ownRedis();
    await closeToOthers([server]);
    await rotatePassword([server], 'first');
    const hold = [{ key: 'order', options: { ttl: '6s' } }];
    const holder = fixture.process(LOCK_PROCESS, {
      url: server.url,
      password: 'first',
      client: { watchdog: 'thread' },
      hold,
    });
    // For commands, for messages, and the thread's.
    const allLoggedIn = async (): Promise<boolean> =>
      String(await ask(server, 'CLIENT', 'LIST')).match(/user=app/g)?.length === 3;
    await waitFor(allLoggedIn);
    holder.writeLine('password second');
    await rotatePassword([server], 'second');
    await waitFor(allLoggedIn);
    holder.writeLine('block 7000');
    await holder.waitForEvent('blocking');
    await rotatePassword([server], 'second');
    await holder.waitForEvent('awake');
    holder.writeLine('release order');
    expect(await Promise.race([holder.waitForEvent('done'), holder.waitForEvent('failed')])).toMatchObject({
      event: 'done',
    });
  });
});

describeWithRedisServer('A password that a Cluster is slow to refuse', () => {
  const fixture = LockFixture.use();

  test('is fetched again before it expires', async () => {
    const cluster = await startCluster({ masters: 1, replicasPerMaster: 0 });
    fixture.closeLater(async () => cluster.stop());
    await rotatePassword(cluster.nodes, 'second');
    const proxy = await Network.to(cluster.nodes[0]?.port ?? 0);
    fixture.closeLater(() => proxy.close());
    proxy.translator = () => {
      let isStuck = false;
      return (chunk) => {
        isStuck ||= chunk.includes('first');
        return isStuck ? Buffer.alloc(0) : chunk;
      };
    };
    const passwords = ['first'];
    const client = fixture.client({
      connection: { cluster: [proxy.url] },
      commandTimeout: '1s',
      credentials: () => ({ username: 'app', password: passwords.pop() ?? 'second', expiresAt: Date.now() + 900_000 }),
    });
    expect(await client.run('order', () => 'served', { wait: '30s' })).toBe('served');
  });
});
