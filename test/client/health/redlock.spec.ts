import { expect, test } from '@jest/globals';
import { timed } from '../../support/outcomes.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { RedlockServers } from '../../store/redlock/servers.js';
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
    const { ms } = await timed(async () => client.health());
    expect(ms).toBeLessThan(10_000);

    await second?.restart();
    expect(reasonsOf(await untilHealth(client, 'degraded'))).toEqual(['node_away']);
    first?.resume();
    await untilHealth(client, 'up');
  });
});
