import { expect, test } from '@jest/globals';
import { documentedPermissions, makeUser, refusals } from '../../support/acl.js';
import { ClusterFixture } from '../../support/cluster-fixture.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { reasonsOf, untilHealth } from './until-health.js';

const RIGHTS = ['+cluster|slots', '+asking', '+readonly', '+client|setname'];

describeWithRedisServer('The health of a client of a Cluster', () => {
  const fixture = ClusterFixture.use({ replicasPerMaster: 0, args: ['--cluster-require-full-coverage', 'no'] });

  test('is up under the documented rights, degraded without a master, and down without any', async () => {
    const { nodes, seeds } = fixture.cluster;
    await makeUser(nodes, fixture.prefix, [...documentedPermissions(fixture.prefix), ...RIGHTS]);
    const redisOptions = { username: fixture.prefix, password: 'secret' };
    const client = fixture.client({ connection: { cluster: seeds, options: { redisOptions } } });
    expect(await client.health()).toMatchObject({ status: 'up', roundTripMs: expect.any(Number) });
    expect(await refusals(nodes)).toEqual([]);
    expect(await fixture.redisKeys()).toEqual([]);

    const [first, ...others] = nodes;
    await first?.kill();
    const degraded = await untilHealth(client, 'degraded');
    expect(degraded.problems).toEqual([
      { reason: 'node_away', message: expect.stringMatching(/^1 of 3 Redis servers is unavailable/) },
    ]);
    await Promise.all(others.map(async (node) => node.kill()));
    expect(reasonsOf(await untilHealth(client, 'down'))).toEqual(['unreachable']);
  });
});
