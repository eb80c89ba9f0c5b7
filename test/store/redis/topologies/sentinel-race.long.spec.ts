import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Network } from '../../../../testkit/network/network.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';

describeWithRedisServer('A failover that is announced while a client looks up the master', () => {
  let group: Awaited<ReturnType<typeof startSentinelGroup>>;
  let proxies: Network[] = [];
  const fixture = ClientFixture.of(() => {
    const sentinels = proxies.map(({ port }) => ({ host: '127.0.0.1', port }));
    return { connection: { ...group.connection, sentinels, updateSentinels: false } };
  });

  beforeAll(async () => {
    group = await startSentinelGroup();
    proxies = await Promise.all(group.sentinels.map(async ({ port }) => Network.to(port)));
  });
  afterAll(async () => {
    for (const proxy of proxies) proxy.close();
    await group.stop();
  });

  test('lets both the command and the subscriber connection recover by themselves', async () => {
    const [holder, waiter] = [fixture.client(), fixture.client()];
    const held = await holder.acquire('order', { ttl: '2s' });
    const waiting = waiter.acquire('order', { wait: '5s' }).catch(() => undefined);
    const failed = await group.currentMaster();
    // The Sentinels' replies are late, their messages are not.
    for (const proxy of proxies) proxy.delay('answers', () => 3_000);
    await failed.kill();
    await waitFor(async () => !(await group.namedMasters()).has(failed.port), { timeoutMs: 60_000 });
    for (const proxy of proxies) proxy.delay('answers', () => 0);
    await held.release();
    await (await waiting)?.release();

    for (const [one, other] of [
      [holder, waiter],
      [waiter, holder],
    ] as const) {
      const lock = await waitFor(async () => one.acquire('order', { wait: '20s' }).catch(() => undefined), {
        timeoutMs: 60_000,
      });
      const next = other.acquire('order', { wait: '20s' });
      await waitFor(async () => one.isLocked('order').catch(() => false));
      await lock.release();
      expect(await (await next).release()).toBe('released');
    }
  }, 240_000);
});
