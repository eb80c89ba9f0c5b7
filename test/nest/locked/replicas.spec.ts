import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { LockDefaults, Locked, LockedHandler, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { startRedis, type RedisServer } from '../../../scripts/lib/servers.mjs';
import { connected } from '../../support/connected.js';
import { rejection } from '../../support/outcomes.js';
import { describeWithRedisServer, newRedis } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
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

const NO_INFO = /^\[EVICTION_ENABLED\] This Redis has no INFO/;
const NO_QUORUM =
  /^\[QUORUM_UNKNOWN\] Without INFO .*the quorum size is unknown, .*"ack: 'quorum'" will be refused\. .* a number\.$/;
const NO_WAIT = /^\[WAIT_UNAVAILABLE\] This Redis has no WAIT .* every lock with "replicas" will be refused/;

describeWithRedisServer('Locks that wait for replicas, on a server without WAIT and INFO', () => {
  const fixture = NestFixture.use();
  let server: RedisServer;

  beforeAll(async () => {
    server = await startRedis({ args: ['--rename-command', 'WAIT', '', '--rename-command', 'INFO', ''] });
  });
  afterAll(async () => server.stop());

  test.each([
    ['@Locked with "replicas"', OfMethod, [NO_INFO, NO_WAIT]],
    ['@LockDefaults with a quorum', OfClass, [NO_INFO, NO_QUORUM, NO_WAIT]],
    ['none', Without, [NO_INFO]],
  ])('cause startup warnings about what will not work: %s', async (_, type, warnings) => {
    const payments = RedisLockModule.forRoot({ name: 'payments', store: 'memory' });
    const module = await fixture.module({
      providers: [type],
      imports: [payments],
      lock: { connection: server.url },
    });
    const locks = module.get(LockService);
    await connected(locks);
    const expected = warnings.map((text) => expect.stringMatching(text));
    expect(fixture.logs.of('warn')).toEqual(expected);
    if (type !== OfMethod) return;
    // The warning has been logged already, and isn't repeated.
    await rejection(module.get(OfMethod).buy());
    expect(fixture.logs.of('warn')).toEqual(expected);
  });
});

describeWithRedisServer('A lock that waits for a replica', () => {
  const fixture = NestFixture.use();

  test('is on that replica before the work starts', async () => {
    const master = await fixture.ownRedis('--repl-diskless-sync-delay', '0');
    const replica = newRedis((await fixture.ownRedis('--replicaof', '127.0.0.1', String(master.port))).url);
    fixture.closeLater(() => replica.disconnect());
    await waitFor(async () => (await replica.info('replication')).includes('master_link_status:up'));
    const client = fixture.client({ connection: master.url, replicas: { ack: 1, timeout: '8s' } });
    expect(await client.run('order', async () => replica.exists(fixture.redisKey('order')))).toBe(1);
  });
});
