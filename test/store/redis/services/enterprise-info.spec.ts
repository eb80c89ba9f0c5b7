import { expect, test } from '@jest/globals';
import { ENTERPRISE_INFO, Service } from '../../../../testkit/network/service-profiles.ts';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { diskless } from '../../../../testkit/topologies/nodes.ts';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { CACHE, overfill } from '../../../support/servers/full-cache.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

describeWithRedisServer("Behind a service whose INFO hides the memory's limit and the replicas' addresses", () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT }));

  async function serve(server: RedisServer) {
    const { network } = await Service.before(server.port, ENTERPRISE_INFO);
    const redis = newRedis(network.url);
    fixture.closeLater(() => network.close());
    fixture.closeLater(() => redis.disconnect());
    return { connection: network.url, redis };
  }

  test('a replica counts, so health is up', async () => {
    const master = await fixture.ownRedis(...diskless);
    await fixture.ownRedis(...diskless, '--replicaof', '127.0.0.1', String(master.port));
    const { connection, redis } = await serve(master);
    await waitFor(async () => (await redis.info('replication')).includes('ip=0.0.0.0,port=0,state=online'));
    const client = fixture.client({ connection, replicas: { ack: 1, timeout: '10s' } });
    expect(await client.run('order', () => 'done', { wait: '30s' })).toBe('done');
    expect(await client.health({ timeout: '10s' })).toMatchObject({ status: 'up' });
  });

  test("work whose result was evicted doesn't run again", async () => {
    const { connection, redis } = await serve(await fixture.ownRedis(...CACHE));
    expect(await redis.info()).not.toContain('maxmemory:');
    const client = fixture.client({ connection });
    let runs = 0;
    const pay = async (key: string) => client.idempotent(key, () => ++runs, { keep: '10m', wait: 0 }).catch(String);
    await client.idempotent('pay', () => ++runs, { keep: '10m', wait: '30s' });
    await overfill(redis);
    expect(await redis.keys('*answer')).toEqual([]);
    // A node trusts its last INFO for a moment.
    await waitFor(async () => typeof (await pay(`probe:${runs}`)) === 'string');
    const before = runs;
    expect([await pay('pay'), runs]).toEqual([expect.stringContaining('has evicted keys in the last'), before]);
  });
});
