import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startSentinelGroup } from '../../../testkit/topologies/index.ts';
import { ClientFixture } from '../../support/fixtures/client-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { reasonsOf, untilHealth } from './until-health.js';

describeWithRedisServer('The health of a client behind Sentinels', () => {
  let group: Awaited<ReturnType<typeof startSentinelGroup>>;
  const fixture = ClientFixture.of(() => ({ connection: group.connection, commandTimeout: '1s' }));
  beforeAll(async () => {
    group = await startSentinelGroup({ replicas: 1, sentinels: 3 });
  });
  afterAll(async () => group.stop());

  test('is down without a master, and up again when a replica has taken over', async () => {
    const client = fixture.client();
    await untilHealth(client, 'up');
    await (await group.currentMaster()).kill();
    expect(reasonsOf(await untilHealth(client, 'down'))).toEqual(['unreachable']);
    await untilHealth(client, 'up');
    expect(await client.run('order', () => 'done')).toBe('done');
  });
});
