import { expect, test } from '@jest/globals';
import { CronJob } from 'cron';
import { currentTask } from 'nestjs-redis-lock/core';
import { LiveFeed } from '../../../../libs/redis-lock/src/dashboard/feed/live-feed.js';
import type { Frame } from '../../../../libs/redis-lock/src/dashboard/frames.js';
import { Reporter } from '../../../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { askPatiently as ask } from '../../../../testkit/topologies/ask.ts';
import { refusals } from '../../../support/servers/acl.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { connected } from '../../../support/time/connected.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { Crowd } from './crowd.js';
import { movingAddress, until } from './moving-address.js';

describeWithRedisServer('When the address moves to another Redis and the old one stays up,', () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT }));

  test.each(['+info', '-info'])(
    'an idle node with %s reconnects to the new server, and so does its inbox',
    async (permission) => {
      const { old, next, permit, node, failOver } = await movingAddress(fixture);
      await permit(permission);
      await node({}, 1_000).acquire('order', { ttl: '1h' });
      await until(old, 'PUBSUB CHANNELS', /inbox/);
      await failOver();
      await until(next, 'PUBSUB CHANNELS', /inbox/);
      expect(await ask(old, 'CLIENT', 'LIST')).not.toContain('user=app');
    },
  );

  test('the inbox stays connected if the command connection returns to the same server after READONLY', async () => {
    const { old, address, permit, node, subscriber, failOver } = await movingAddress(fixture);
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
    const { old, next, replicaOf, permit, node, failOver } = await movingAddress(fixture);
    await permit('+scan');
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
    const feed = new LiveFeed(node() as never);
    feed.add({ key: undefined, send });
    fixture.closeLater(() => feed.stop());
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
