import { describe, expect, test } from '@jest/globals';
import { RedlockServers } from '../../store/redlock/servers.js';
import { documentedPermissions, makeUser, refusals } from '../../support/servers/acl.js';
import { ClusterFixture } from '../../support/fixtures/cluster-fixture.js';
import { connected } from '../../support/time/connected.js';
import { timed } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { reasonsOf, untilHealth } from './until-health.js';

describeWithRedisServer('The health of a client of three Redlock servers', () => {
  const servers = RedlockServers.use(3);

  test('is degraded without one of them, down without two, and up again when they are back', async () => {
    const client = await servers.connectedClient({ commandTimeout: '1s' });
    expect(await client.health()).toMatchObject({ status: 'up', problems: [] });
    const [first, second] = servers.servers;

    first?.pause();
    const degraded = await untilHealth(client, 'degraded');
    expect(degraded).toMatchObject({
      roundTripMs: expect.any(Number),
      problems: [{ reason: 'node_away', message: expect.stringMatching(/^1 of 3 Redis servers is unavailable/) }],
    });
    expect(await client.run('order', () => 'done')).toBe('done');

    await second?.kill();
    const down = await untilHealth(client, 'down');
    expect(down.problems).toEqual([
      {
        reason: 'unreachable',
        message: expect.stringMatching(/^Only 1 of 3 Redis servers are available \(2 required/),
      },
    ]);

    await second?.restart();
    expect(reasonsOf(await untilHealth(client, 'degraded'))).toEqual(['node_away']);
    first?.resume();
    await untilHealth(client, 'up');
  });
});

describe.each(['redis', 'redlock'] as const)('A health check on %s', (backend) => {
  const fixture = VirtualFixture.use(backend);

  test('returns within its timeout while Redis hangs', async () => {
    const client = fixture.client();
    await connected(client);
    fixture.cutOff(client);
    const { result, ms } = await timed(async () => client.health({ timeout: 300 }));
    expect(result).toMatchObject({ status: 'down', problems: [{ reason: 'unreachable' }] });
    expect(ms).toBeLessThanOrEqual(301);
  });

  test('returns at once if Redis is known to be down', async () => {
    const client = fixture.client();
    await connected(client);
    fixture.stopServers();
    await untilHealth(client, 'down');
    expect(await timed(async () => client.health({ timeout: '1m' }))).toMatchObject({
      result: { status: 'down' },
      ms: 0,
    });
  });
});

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
