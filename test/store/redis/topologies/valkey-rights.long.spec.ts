import { expect, test } from '@jest/globals';
import { findValkeyServer, startRedis } from '../../../../testkit/servers/index.ts';
import { startCluster } from '../../../../testkit/topologies/index.ts';
import { describeWithValkey } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { documentedPermissions, makeUser, refusals } from '../../../support/servers/acl.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';

/** Like Redis from 7.2 on, Valkey knows commands that clients send of their own accord, and notes whom it refuses them. */
describeWithValkey('The user that docs/redis-setups.md describes, on Valkey', () => {
  const fixture = ClientFixture.of(() => ({}));
  const program = findValkeyServer() ?? '';

  test('needs no other permission on a single server', async () => {
    await using server = await startRedis({ program });
    await makeUser([server], 'locks', documentedPermissions(fixture.prefix));
    const client = fixture.client({ connection: `redis://locks:secret@127.0.0.1:${server.port}` });
    await client.run('order', () => undefined, { wait: '30s' });
    await fixture.clear();
    expect(await refusals([server])).toEqual([]);
  });

  test('needs no other permission in a Cluster', async () => {
    await using cluster = await startCluster({ program, replicasPerMaster: 0 });
    const ofClusters = ['+cluster|slots', '+asking', '+readonly', '+client|setname'];
    await makeUser(cluster.nodes, 'locks', [...documentedPermissions(fixture.prefix), ...ofClusters]);
    const redisOptions = { username: 'locks', password: 'secret' };
    const client = fixture.client({ connection: { cluster: cluster.seeds, options: { redisOptions } } });
    const keys = Array.from({ length: 20 }, (_, n) => `order:${n}`);
    await waitFor(async () => client.run(keys, () => true, { wait: '30s' }));
    await fixture.clear();
    expect(await refusals(cluster.nodes)).toEqual([]);
  });
});
