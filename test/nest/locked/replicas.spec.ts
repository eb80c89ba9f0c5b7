import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { LockDefaults, Locked, LockedHandler, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { startRedis, type RedisServer } from '../../../testkit/servers/index.ts';
import { askPatiently } from '../../../testkit/topologies/ask.ts';
import { connected } from '../../support/time/connected.js';
import { describeWithRedisServer, newRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';

@Injectable()
class OfMethod {
  @Locked('order', { replicas: { ack: 1 } })
  async buy(): Promise<void> {}
}

@Injectable()
@LockDefaults({ replicas: { ack: 'quorum' } })
class OfClass {
  @LockedHandler('order')
  async buy(): Promise<void> {}
}

@Injectable()
@LockDefaults({ replicas: { ack: 1 } })
class Without {
  @Locked('order', { replicas: false })
  async buy(): Promise<void> {}

  @Locked('payment', { instance: 'payments', replicas: { ack: 1 } })
  async pay(): Promise<void> {}
}

@Injectable()
class ByDefault {
  @Locked('order')
  async buy(): Promise<void> {}
}

@Injectable()
@LockDefaults({ replicas: false })
class OffInClass {
  @Locked('order')
  async buy(): Promise<void> {}
}

const NO_WAIT = {
  reason: 'replicas_missing',
  message: expect.stringMatching(/^This Redis has no (WAIT|INFO), .* grant it/),
};

describeWithRedisServer('Locks that wait for replicas, on a server without WAIT and INFO', () => {
  const fixture = NestFixture.use();
  let server: RedisServer;

  beforeAll(async () => {
    server = await startRedis({ args: ['--rename-command', 'WAIT', '', '--rename-command', 'INFO', ''] });
  });
  afterAll(async () => server.stop());

  test.each([
    ['@Locked with "replicas"', OfMethod, [NO_WAIT]],
    ['@LockDefaults with a quorum', OfClass, [NO_WAIT]],
    ['none', Without, []],
  ])('show in the health check before their first call: %s', async (_, type, problems) => {
    const payments = RedisLockModule.forRoot({ name: 'payments', store: 'memory' });
    const module = await fixture.module({
      providers: [type],
      imports: [payments],
      lock: { connection: server.url },
    });
    const locks = module.get(LockService);
    await connected(locks);
    expect(await locks.health({ timeout: '10s' })).toMatchObject({ problems });
  });
});

describeWithRedisServer('A lock that waits for a replica', () => {
  const fixture = NestFixture.use();

  test('does so by default on a master with two, unless its module, class or method turns that off', async () => {
    const master = await fixture.ownRedis('--repl-diskless-sync-delay', '0');
    for (let n = 0; n < 2; n++) await fixture.ownRedis('--replicaof', '127.0.0.1', String(master.port));
    const info = async (): Promise<string> => String(await askPatiently(master, 'INFO', 'all'));
    await waitFor(async () => (await info()).split('state=online').length === 3);
    const hasWaited: boolean[] = [];
    const cases = [
      [ByDefault, { replicas: false }],
      [OffInClass, {}],
      [Without, {}],
      [ByDefault, {}],
    ] as const;
    for (const [type, options] of cases) {
      const imports = [RedisLockModule.forRoot({ name: 'payments', store: 'memory' })];
      const module = await fixture.module({ providers: [type], imports, lock: { connection: master.url, ...options } });
      await module.get<ByDefault>(type).buy();
      await module.close();
      hasWaited.push((await info()).includes('cmdstat_wait'));
    }
    expect(hasWaited).toEqual([false, false, false, true]);
  });

  test('is on that replica before the work starts', async () => {
    const master = await fixture.ownRedis('--repl-diskless-sync-delay', '0');
    const replica = newRedis((await fixture.ownRedis('--replicaof', '127.0.0.1', String(master.port))).url);
    fixture.closeLater(() => replica.disconnect());
    await waitFor(async () => (await replica.info('replication')).includes('master_link_status:up'));
    const client = fixture.client({ connection: master.url, replicas: { ack: 1, timeout: '8s' } });
    expect(await client.run('order', async () => replica.exists(fixture.redisKey('order')))).toBe(1);
  });
});
