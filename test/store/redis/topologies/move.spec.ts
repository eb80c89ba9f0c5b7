import { beforeEach, expect, test } from '@jest/globals';
import { CronJob } from 'cron';
import { currentTask, type LockClient, type LockClientOptions } from 'nestjs-redis-lock/core';
import { LiveFeed } from '../../../../libs/redis-lock/src/dashboard/feed/live-feed.js';
import type { Frame } from '../../../../libs/redis-lock/src/dashboard/frames.js';
import { Reporter } from '../../../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { Network } from '../../../../scripts/lib/network.mjs';
import type { RedisServer } from '../../../../scripts/lib/servers.mjs';
import { askPatiently as ask } from '../../../../scripts/lib/topologies/ask.mjs';
import { documentedPermissions, makeUser, refusals } from '../../../support/acl.js';
import { ClientFixture } from '../../../support/client-fixture.js';
import { connected } from '../../../support/connected.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../../../support/redis.js';
import { waitFor } from '../../../support/wait-for.js';
import { Crowd } from './crowd.js';

const host = '127.0.0.1';
const NO_SYNC_DELAY = ['--repl-diskless-sync-delay', '0'];

async function until(server: RedisServer, command: string, reply: RegExp): Promise<void> {
  await waitFor(async () => reply.test(String(await ask(server, ...command.split(' ')))), { what: String(reply) });
}

describeWithRedisServer('When the address moves to another Redis and the old one stays up,', () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT }));
  let old: RedisServer;
  let next: RedisServer;
  let address: Network;

  beforeEach(async () => {
    old = await fixture.ownRedis(...NO_SYNC_DELAY);
    next = await replicaOf(old);
    address = await Network.to(old.port);
    fixture.closeLater(() => address.close());
  });

  async function replicaOf({ port }: RedisServer): Promise<RedisServer> {
    const replica = await fixture.ownRedis(...NO_SYNC_DELAY, '--replicaof', host, String(port));
    await until(replica, 'INFO replication', /master_link_status:up/);
    return replica;
  }

  async function permit(...more: string[]): Promise<void> {
    await makeUser([old, next], 'app', [...documentedPermissions(fixture.prefix), ...more]);
  }

  function node(options: Partial<LockClientOptions> = {}, keepAlive = 3_600_000): LockClient {
    const connection = { host, port: address.port, username: 'app', password: 'secret', keepAlive };
    return fixture.client({ connection, ...options });
  }

  async function subscriber(): Promise<unknown> {
    return String(await ask(old, 'CLIENT', 'LIST', 'TYPE', 'PUBSUB')).split(' ')[0];
  }

  async function failOver(): Promise<void> {
    await until(old, 'INFO replication', /state=online/);
    await ask(old, 'FAILOVER', 'TO', host, next.port);
    await until(old, 'INFO replication', /role:slave.*no-failover/s);
    address.pointAt(next.port);
  }

  test.each(['+info', '-info'])(
    'an idle node with %s reconnects to the new server, and so does its inbox',
    async (permission) => {
      await permit(permission);
      await node({}, 1_000).acquire('order', { ttl: '1h' });
      await until(old, 'PUBSUB CHANNELS', /inbox/);
      await failOver();
      await until(next, 'PUBSUB CHANNELS', /inbox/);
      expect(await ask(old, 'CLIENT', 'LIST')).not.toContain('user=app');
    },
  );

  test('the inbox reconnects only if the command connection reconnects to a different server', async () => {
    await permit();
    const client = node();
    await client.acquire('order', { ttl: '1h' });
    await until(old, 'PUBSUB CHANNELS', /inbox/);
    await until(old, 'CLIENT LIST', /cmd=publish/);
    const first = await subscriber();
    address.cut('answers');
    await client.isLocked('order');
    expect(await subscriber()).toBe(first);
    await failOver();
    address.cut('answers');
    await until(next, 'PUBSUB CHANNELS', /inbox/);
  });

  test('the inbox stays connected if the command connection returns to the same server after READONLY', async () => {
    await permit();
    const client = node({ commandTimeout: '1s' });
    await client.acquire('order', { ttl: '1h' });
    await until(old, 'PUBSUB CHANNELS', /inbox/);
    await until(old, 'CLIENT LIST', /cmd=publish/);
    const first = await subscriber();
    await failOver();
    address.pointAt(old.port);
    await expect(client.tryAcquire('other')).rejects.toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    expect(await subscriber()).toBe(first);
  });

  test("the manual's steps keep locks, tasks and the dashboard working", async () => {
    await permit('+wait', '+scan');
    await replicaOf(next);
    const [plain, idle] = [node({ wait: '30s' }), node()];
    const replicated = node({ wait: '30s', replicas: { ack: 1, timeout: '10s' } });
    await connected(idle);
    const held = await node({ watchdog: 'thread' }).acquire('export', { ttl: '15s' });
    const ticks: unknown[] = [];
    const jobs = [plain, replicated].map((client) => {
      const onTick = client.guard('report', () => void ticks.push(currentTask().tick));
      const job = CronJob.from({ cronTime: '* * * * * *', onTick, start: true });
      fixture.closeLater(async () => job.stop());
      return job;
    });
    new Reporter(plain as never);
    const frames: Frame[] = [];
    const send = (text: string): number => frames.push(JSON.parse(text) as Frame);
    fixture.closeLater(new LiveFeed(node() as never).add({ key: undefined, send }));
    const crowd = new Crowd([plain, replicated], ['stock'], 2);
    fixture.closeLater(async () => crowd.stop());
    await crowd.more(50);
    await waitFor(() => ticks.length > 1);

    await failOver();
    for (const type of ['NORMAL', 'PUBSUB']) await ask(old, 'CLIENT', 'KILL', 'TYPE', type);
    await ask(old, 'REPLICAOF', 'NO', 'ONE');

    const ticksBefore = ticks.length;
    await crowd.more(200);
    await waitFor(() => ticks.length > ticksBefore + 1);
    await Promise.all([crowd.stop(), ...jobs.map(async (job) => job.stop())]);
    expect([crowd.overlaps, crowd.outOfOrder, crowd.errors]).toEqual([0, 0, []]);
    expect(ticks).toEqual([...new Set(ticks)]);
    await plain.acquire('order', { reentrant: false });
    expect(await idle.tryAcquire('order')).toBeNull();
    // Only a report from the holder's process tells the page about this caller.
    plain.acquire('order').catch(() => undefined);
    await waitFor(() => frames.some(({ locks }) => locks?.changed.some((row) => row.key === 'order' && row.waiting)));
    await held.extend('1m');
    expect(await held.release()).toBe('released');
    expect(await ask(old, 'CLIENT', 'LIST')).not.toContain('user=app');
    expect(await refusals([old, next])).toEqual([]);
  });
});
