import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { expect, jest, test } from '@jest/globals';
import type { Redis, RedisOptions } from 'ioredis';
import { openRedis } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import { SENTINEL_DOWN } from '../../../../libs/redis-lock/src/store/redis/sentinel/sentinel-errors.js';
import { askPatiently } from '../../../../testkit/topologies/ask.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

describeWithRedisServer('A connection through two Sentinels that name different masters', () => {
  const fixture = LockFixture.use();

  /** Two groups of one name know as little of each other as the sides of a partition. */
  async function startSide() {
    const group = await startSentinelGroup({ replicas: 1, sentinels: 1, downAfterMs: 600_000 });
    fixture.closeLater(group.stop);
    const sentinel = group.sentinels[0]!;
    const listeners = async (): Promise<string[]> =>
      String(await askPatiently(sentinel, 'CLIENT', 'LIST')).match(/^id=\d+(?=.* sub=3 )/gm) ?? [];
    return { group, sentinel, master: group.nodes[0]!, replica: group.nodes[1]!, listeners };
  }

  async function start({ haveSameMaster = false } = {}) {
    const [first, second] = await Promise.all([startSide(), startSide()]);
    if (haveSameMaster) {
      // Without pub/sub on the servers, the Sentinels can't hear of each other, or of a failover.
      for (const node of second.group.nodes) await askPatiently(node, 'ACL', 'SETUSER', 'default', '-publish');
      await askPatiently(second.master, 'ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
      await askPatiently(first.sentinel, 'SENTINEL', 'REMOVE', 'locks');
      await askPatiently(first.sentinel, 'SENTINEL', 'MONITOR', 'locks', '127.0.0.1', second.master.port, 2);
    }
    const open = (options?: RedisOptions) => {
      const sentinels = [first, second].map(({ sentinel }) => ({ port: sentinel.port, family: 4 }));
      const redis = openRedis({ name: 'locks', sentinels, ...options }, 600_000).on('error', () => {});
      fixture.closeLater(() => redis.disconnect());
      const nextPort = async () =>
        new Promise((resolve) => redis.once('ready', () => resolve(redis.stream.remotePort)));
      return { redis, nextPort };
    };
    return { first, second, open };
  }

  test.each(['connected', 'waiting to reconnect'])('asks the one that announces a failover while %s', async (state) => {
    const { second, open } = await start({ haveSameMaster: true });
    const { redis, nextPort } = open();
    expect(await nextPort()).toBe(second.master.port);
    await waitFor(async () => (await second.listeners())[0]);
    const port = nextPort();
    if (state !== 'connected') {
      redis.options.retryStrategy = () => 600_000;
      redis.disconnect(true);
      await once(redis, 'reconnecting');
    }
    await second.group.failOver();
    if (state !== 'connected') {
      await waitFor(async () =>
        String(await askPatiently(second.sentinel, 'INFO')).includes(`:${second.replica.port},`),
      );
      await redis.connect();
    }
    expect(await port).toBe(second.replica.port);
  });

  test('stops waiting for one that hangs when the other announces a failover', async () => {
    const { first, second, open } = await start({ haveSameMaster: true });
    const { redis, nextPort } = open();
    await nextPort();
    await waitFor(async () => (await second.listeners())[0]);
    first.sentinel.pause();
    fixture.closeLater(() => first.sentinel.resume());
    const [port, onDown] = [nextPort(), jest.fn()];
    redis.on(SENTINEL_DOWN, onDown).disconnect(true);
    await once(redis, 'connecting');
    await second.group.failOver();
    expect([await port, onDown.mock.calls]).toEqual([second.replica.port, []]);
  });

  test('stays with the first if the second replaces another master than ours', async () => {
    const { first, second, open } = await start();
    const { nextPort } = open();
    await nextPort();
    await waitFor(async () => (await second.listeners())[0]);
    const port = nextPort();
    await second.group.failOver();
    expect(await port).toBe(first.master.port);
  });

  test("stays with its master if another deployment's Sentinel gets a discovered address", async () => {
    const group = await startSentinelGroup({ replicas: 0, sentinels: 2, downAfterMs: 600_000 });
    fixture.closeLater(group.stop);
    const [discovered, theirs] = [group.sentinels[1]!, await fixture.ownRedis()];
    const sentinels = group.connection.sentinels.slice(0, 1);
    const redis = openRedis({ name: 'locks', sentinels }, 600_000).on('error', () => {});
    fixture.closeLater(() => redis.disconnect());
    await once(redis, 'ready');
    await waitFor(async () => String(await askPatiently(discovered, 'CLIENT', 'LIST')).includes(' sub=3 '));
    // Our Sentinel still greets this address, and would adopt the other master if it got a greeting back.
    await askPatiently(group.sentinels[0]!, 'ACL', 'SETUSER', 'default', '-publish');
    const config = [`port ${discovered.port}`, 'bind 127.0.0.1', `sentinel monitor locks 127.0.0.1 ${theirs.port} 2`];
    discovered.pause();
    writeFileSync(`${discovered.directory}/sentinel.conf`, [...config, 'sentinel config-epoch locks 3'].join('\n'));
    await Promise.all([discovered.restart(), once(redis, 'ready')]);
    expect(redis.stream.remotePort).toBe(group.nodes[0]!.port);
  });

  test('stays connected if the master that it already uses is announced', async () => {
    const { first, open } = await start();
    const { redis, nextPort } = open();
    await nextPort();
    const { stream } = redis;
    // A real Sentinel accepts no PUBLISH.
    const { clients } = (Reflect.get(redis, 'connector') as { listener: { clients: Set<Redis> } }).listener;
    [...clients][1]!.emit('message', '+switch-master', `locks 127.0.0.1 1 127.0.0.1 ${first.master.port}`);
    expect(stream.writable).toBe(true);
  });

  test.each(['dead', 'a replica'])("asks the second if the first one's master is %s", async (state) => {
    const { first, second, open } = await start();
    if (state === 'dead') await first.master.stop();
    else await askPatiently(first.master, 'REPLICAOF', '127.0.0.1', 1);
    expect(await open().nextPort()).toBe(second.master.port);
  });

  test('stays with the first if its master drops one connection during the handshake', async () => {
    const { first, open } = await start();
    const { redis, nextPort } = open();
    redis.once('connect', () => redis.stream.destroy());
    expect(await nextPort()).toBe(first.master.port);
  });

  test('replaces its listeners when it reconnects, and has no more than sentinelMaxConnections', async () => {
    const { first, second, open } = await start();
    const { redis, nextPort } = open({ sentinelMaxConnections: 1 });
    await nextPort();
    const before = await waitFor(async () => (await first.listeners())[0]);
    redis.stream.destroy();
    await waitFor(async () => !(await first.listeners()).includes(before));
    expect([(await first.listeners()).length, await second.listeners()]).toEqual([1, []]);
  });

  test('closes its listeners if it is closed between two attempts', async () => {
    const { first, open } = await start();
    const { redis, nextPort } = open();
    await nextPort();
    await waitFor(async () => (await first.listeners())[0]);
    redis.once('reconnecting', () => redis.disconnect()).stream.destroy();
    expect(await waitFor(async () => (await first.listeners()).length === 0)).toBe(true);
  });

  test.each([true, false])('asks for other Sentinels if updateSentinels is true: %s', async (updateSentinels) => {
    const { first, second, open } = await start();
    await askPatiently(first.sentinel, 'ACL', 'SETUSER', 'default', '-sentinel', '+sentinel|get-master-addr-by-name');
    expect(await open({ updateSentinels }).nextPort()).toBe((updateSentinels ? second : first).master.port);
  });

  test('connects to a replica if the role says so', async () => {
    const { first, open } = await start();
    expect(await open({ role: 'slave' }).nextPort()).toBe(first.replica.port);
  });
});
