import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startRedis, type RedisServer } from '../../../../testkit/servers/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { openInboxes, queueOf, untilQueued } from '../../../support/inspecting/queue.js';

describeWithRedisServer("A waiter whose inbox is on a replica, where the master's NUMSUB doesn't count it,", () => {
  const fixture = LockFixture.use();
  let replica: RedisServer;

  beforeAll(async () => {
    await fixture.redis.config('SET', 'repl-diskless-sync-delay', '0');
    replica = await startRedis({ args: ['--replicaof', '127.0.0.1', String(fixture.server.port)] });
    const redis = newRedis(replica.url);
    await waitFor(async () => /master_link_status:up/.test(await redis.info('replication')));
    redis.disconnect();
  });

  afterAll(async () => {
    await replica.stop();
  });

  test('is marked, is not skipped, and receives its grant', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const { client } = await fixture.clientBehindProxy({}, replica.port);
    await openInboxes(fixture, other);
    const first = await holder.acquire('order', { ttl: '1m' });
    const mine = client.acquire('order', { ttl: '1m', wait: '1m' });
    await waitFor(async () => (await queueOf(fixture, 'order'))[0]?.endsWith('!'));
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);

    const log = await fixture.commandLog();
    await first.release();
    const lock = await mine;
    // The grant arrived as a message, not through a poll.
    expect((await log.scripts()).filter((name) => name !== 'acquire')).toEqual(['release', 'renew']);
    expect((await queueOf(fixture, 'order')).length).toBe(1);
    expect(await lock.release()).toBe('released');
    await (await behind).release();
    await fixture.expectNothingLeft();
  });

  test('leaves neither a marked nor an unmarked entry in the queue when it gives up', async () => {
    const holder = fixture.client();
    const { client } = await fixture.clientBehindProxy({}, replica.port);
    const first = await holder.acquire('order', { ttl: '1m' });
    const stop = new AbortController();
    const mine = client.acquire('order', { wait: '1m', signal: stop.signal }).catch((error: unknown) => error);
    await waitFor(async () => (await queueOf(fixture, 'order'))[0]?.endsWith('!'));
    stop.abort();
    expect(await mine).toMatchObject({ code: 'LOCK_ABORTED' });
    await untilQueued(fixture, 'order', 0);
    await first.release();
    await fixture.expectNothingLeft();
  });
});
