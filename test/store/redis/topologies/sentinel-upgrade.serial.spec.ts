import { expect, test } from '@jest/globals';
import type { LockHandle } from 'nestjs-redis-lock/core';
import { all, askPatiently, isInSync } from '../../../../testkit/topologies/ask.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { until } from '../../../../testkit/until.ts';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { Crowd } from './crowd.js';

describeWithRedisServer('A Sentinel group that is upgraded server by server', () => {
  const fixture = ClientFixture.of(() => ({ wait: '60s' }));

  test('loses no lock and grants none twice, if the master is paused before its failover', async () => {
    const group = await startSentinelGroup({ downAfterMs: 15_000 });
    fixture.closeLater(group.stop);
    const { connection, nodes, sentinels } = group;
    const master = await group.currentMaster();
    const holder = fixture.client({ connection });
    const crowd = new Crowd([holder, fixture.client({ connection })], ['order'], 2);
    const held: LockHandle[] = [];
    const holdAnother = async () => held.push(await holder.acquire(`held:${held.length}`));

    try {
      for (const server of [...nodes.filter((node) => node !== master), ...sentinels]) {
        await server.end();
        await holdAnother();
        await server.start();
        if ('url' in server) await until('the replica is in sync', async () => isInSync(server));
        await crowd.more(20);
      }
      await until('the Sentinels know all servers', async () => all(sentinels, async (each) => each.knowsAll(2, 3)));

      await askPatiently(master, 'CLIENT', 'PAUSE', 15_000, 'WRITE');
      await group.failOver();
      do await holdAnother();
      while ((await group.namedMasters()).has(master.port));
      await crowd.more(20);

      await master.end();
      await master.start();
      await askPatiently(master, 'REPLICAOF', '127.0.0.1', (await group.currentMaster()).port);
      await until('the old master is in sync', async () => isInSync(master));
      await crowd.more(20);
    } finally {
      await crowd.stop();
    }

    expect(crowd).toMatchObject({ overlaps: 0, outOfOrder: 0, errors: [] });
    const newcomer = fixture.client({ connection });
    for (const lock of held)
      expect([await newcomer.tryAcquire(lock.key), await lock.release()]).toEqual([null, 'released']);
  }, 180_000);
});
