import { expect, test } from '@jest/globals';
import type * as Library from 'nestjs-redis-lock';
import { PROFILES, Service } from '../../testkit/network/service-profiles.ts';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { untilQueued } from '../support/inspecting/queue.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../support/servers/redis.js';
import { LIBRARY } from './support/checkout.js';
import { describeLastRelease } from './support/last-release.js';

describeWithRedisServer("Where scripts can't publish, beside", () => {
  const fixture = LockFixture.use();

  describeLastRelease((release) => {
    test('a lock is granted to the release by a message and passes back, with one token counter', async () => {
      const { network, connection } = await Service.before(fixture.server.port, PROFILES['ElastiCache Serverless']);
      fixture.closeLater(() => network.close());
      const { createLockClient }: typeof Library = await release.import(LIBRARY);
      const options = {
        connection,
        prefix: fixture.prefix,
        commandTimeout: LONG_COMMAND_TIMEOUT,
        ttl: '2m',
        wait: '30s',
      } as const;
      const old = createLockClient({ ...options, shutdown: { drain: 0 }, logger: { warn: () => {} } });
      fixture.closeLater(() => old.close());
      const now = fixture.client(options);
      const spy = fixture.userClient();
      await spy.psubscribe(`${fixture.prefix}:inbox:*`);
      const heard = new Promise((resolve) => spy.on('pmessage', (_, __, message) => message && resolve(message)));

      const first = await now.acquire('order:{7}');
      await expect(old.acquire('order:{7}', { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      await first.release();

      const held = await now.acquire('7');
      const waiting = old.acquire('7');
      await untilQueued(fixture, '7', 1);
      await held.release();
      const theirs = await waiting;
      expect(await heard).toMatch(new RegExp(`^${theirs.fencingToken} `));

      const back = now.run('7', (lock) => lock.fencingToken);
      await untilQueued(fixture, '7', 1);
      await theirs.release();
      expect(await back).toBeGreaterThan(theirs.fencingToken);
      expect(await fixture.redisKeys()).toHaveLength(1);
    });
  });
});
