import { expect, jest, test } from '@jest/globals';
import { Cluster } from 'ioredis';
import { ClusterConnection } from '../../../../libs/redis-lock/src/store/redis/cluster/cluster-connection.js';
import { closeCluster, openCluster } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection, timed } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { documentedPermissions, makeUser } from '../../../support/servers/acl.js';
import { reasonsOf, said } from './reasons.js';

describeWithRedisServer('A Cluster that grants no locks', () => {
  const fixture = LockFixture.use();

  /** A node that has met nobody and has no slots. */
  const newNode = async (...args: string[]): Promise<RedisServer> =>
    fixture.ownRedis('--cluster-enabled', 'yes', ...args);

  test('reports that the server is not a Cluster', async () => {
    const remedy = /this Redis is not a Cluster; connect to it without { cluster: … }/;
    expect(await reasonsOf(fixture, { cluster: [fixture.server.url] }, false)).toEqual(
      permanentError(/cluster support disabled/, remedy),
    );
  });

  test('points to the list of permissions if the user may not read the slots', async () => {
    const server = await newNode();
    await makeUser([server], 'locks', documentedPermissions('lock'));
    const connection = { cluster: [`redis://locks:secret@127.0.0.1:${server.port}`] };
    const remedy = /lacks a permission; see the ACL in docs\/redis-setups.md \(NOPERM .*cluster\|slots/;
    expect(await reasonsOf(fixture, connection, false)).toEqual(permanentError(/NOPERM/, remedy));
  });

  test('reports that no user may read the slots', async () => {
    const { url } = await newNode('--rename-command', 'CLUSTER', '');
    const remedy = /this Redis does not report the Cluster's slot map/;
    expect(await reasonsOf(fixture, { cluster: [url] }, false)).toEqual(permanentError(/unknown command/, remedy));
  });

  test('reports that no server has slots', async () => {
    const { url } = await newNode();
    const says = said(/no slots are assigned yet; run redis-cli --cluster check/);
    expect(await reasonsOf(fixture, { cluster: [url] })).toEqual(says);
  });

  test("blames no server if the time runs out while the key's server is still connecting", async () => {
    const { url, port } = await newNode('--cluster-announce-ip', '127.0.0.1');
    const slots = Array.from({ length: 16_384 }, (_, slot) => slot);
    await fixture.userClient({ enableReadyCheck: false }, url).call('CLUSTER', ['ADDSLOTS', ...slots]);
    const proxy = await fixture.proxy();
    proxy.hold('answers');
    const emit = jest.spyOn(Cluster.prototype, 'emit');
    fixture.closeLater(() => emit.mockRestore());
    const natMap = { [`127.0.0.1:${port}`]: { host: '127.0.0.1', port: proxy.port } };
    const connection = new ClusterConnection({
      source: { cluster: [url], options: { natMap } },
      commandTimeoutMs: 10_000,
      scripts: [],
      warnings: { warn: () => undefined },
    });
    fixture.closeLater(async () => connection.close());
    await waitFor(() => emit.mock.calls.some(([event]) => event === 'refresh'));
    const ready = connection.untilReady('order', 0, 'order');
    expect(await rejection(ready)).toMatchObject({ what: 'the connection to Redis is still being made' });
  });

  test("reports that no server has the key's slot", async () => {
    const { url } = await newNode();
    await fixture.userClient({ enableReadyCheck: false }, url).call('CLUSTER', 'ADDSLOTS', '0');
    const client = fixture.client({ connection: { cluster: [url] }, commandTimeout: 300, wait: 0 });
    // Until it has connected, and whenever it's slow, nobody knows.
    const reason = await waitFor(async () => {
      const said = String(await rejection(client.acquire('order')));
      return said.includes('slot') && said;
    });
    expect(reason).toContain("no node serves this key's slot; run redis-cli --cluster check");
  });

  test(`doesn't blame "credentials" for a slot without a server if the user passes a client`, async () => {
    const { url } = await newNode();
    await fixture.userClient({ enableReadyCheck: false }, url).call('CLUSTER', 'ADDSLOTS', '0');
    const connection = new Cluster([url], { lazyConnect: true });
    const client = fixture.client({ connection, commandTimeout: 300, wait: 0 });
    for (let call = 0; call < 5; call++)
      expect(String(await rejection(client.acquire('order')))).not.toContain('credentials');
  });

  test.each([
    ['a list', (nodes: { host: string }[]) => ({ cluster: nodes })],
    ["the user's client", (nodes: { host: string }[]) => new Cluster(nodes, { lazyConnect: true })],
  ])("reports a host name that doesn't resolve, given in %s", async (_, to) => {
    // The label is too long for DNS, so no query is sent.
    const host = `${'x'.repeat(64)}.invalid`;
    expect(await reasonsOf(fixture, to([{ host }]))).toEqual(said(new RegExp(`getaddrinfo \\w+ ${host}`)));
  });

  test('reports the reason even if the process is busy at the deadline', async () => {
    const { url } = await newNode();
    const client = fixture.client({ connection: { cluster: [url] }, commandTimeout: 300 });
    await waitFor(() => fixture.warnings.length > 0);
    const original = Reflect.get<Cluster, 'refreshSlotsCache'>(Cluster.prototype, 'refreshSlotsCache');
    let busyFrom = Infinity;
    const ask = jest.spyOn(Cluster.prototype, 'refreshSlotsCache').mockImplementation(function (this: Cluster, done) {
      for (let now = performance.now(), end = now + 60; now > busyFrom && now < end;) now = performance.now();
      original.call(this, done);
    });
    try {
      for (const afterMs of [190, 200, 210, 220, 230, 240]) {
        busyFrom = performance.now() + afterMs;
        expect(String(await rejection(client.acquire('order', { wait: 0 })))).toContain('no slots are assigned yet');
      }
    } finally {
      ask.mockRestore();
    }
  });

  test('closes immediately between two connection attempts', async () => {
    const cluster = openCluster({ cluster: [{ host: '127.0.0.1', port: 1 }] }, 10_000);
    cluster.on('error', () => {});
    await waitFor(() => cluster.status === 'reconnecting');
    const { ms } = await timed(async () => closeCluster(cluster, 10_000));
    expect(ms).toBeLessThan(5_000);
  });
});

/** A permanent error is also logged once, with its fix. */
function permanentError(logged: RegExp, thrown: RegExp): object {
  const remedy: unknown = expect.stringMatching(thrown);
  return { logged: [expect.stringMatching(logged), remedy], thrown: [remedy, remedy] };
}
