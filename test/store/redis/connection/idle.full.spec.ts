import { expect, test } from '@jest/globals';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import { ask } from '../../../../testkit/topologies/ask.ts';
import { documentedPermissions, makeUser, refusals } from '../../../support/servers/acl.js';
import { connected } from '../../../support/time/connected.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

describeWithRedisServer('Idle connections', () => {
  const fixture = LockFixture.use();
  const host = '127.0.0.1';

  test.each([5, 6])('of ioredis %d are kept alive, with the documented permissions', async (version) => {
    const server = await fixture.ownRedis();
    await makeUser([server], 'app', documentedPermissions(fixture.prefix));
    const options = { host, port: server.port, username: 'app', password: 'secret', keepAlive: 1_000 };
    const connection = new (version === 5 ? (Redis5 as never) : Redis6)({ ...options, lazyConnect: true });
    await fixture.client({ connection }).acquire('order', { ttl: '1h' });
    await waitFor(async () => String(await ask(server, 'CLIENT', 'LIST')).includes(' sub=1'));
    await ask(server, 'CONFIG', 'RESETSTAT');
    const calls = async (name: string): Promise<number> =>
      Number(new RegExp(`_${name}:calls=(\\d+)`).exec(String(await ask(server, 'INFO', 'commandstats')))?.[1]);
    await waitFor(async () => (await calls('hdel')) >= 2 && (await calls('subscribe')) >= 2);
    expect([await calls('auth'), await calls('hello')]).toEqual([NaN, NaN]);
    expect(await refusals([server])).toEqual([]);
  });

  test('that were dropped silently are replaced before a caller needs them', async () => {
    const network = await fixture.proxy();
    const client = fixture.client({ connection: { host, port: network.port, keepAlive: 1_000 }, commandTimeout: '1s' });
    const lock = await client.acquire('order', { ttl: '1h' });
    const subscribers = async (): Promise<string[]> =>
      String(await fixture.redis.client('LIST', 'TYPE', 'PUBSUB')).match(/^id=\d+/gm) ?? [];
    const first = await waitFor(async () => (await subscribers())[0]);
    await waitFor(async () => String(await fixture.redis.client('LIST')).includes('cmd=hdel'));
    network.freeze();
    await fixture.redis.config('RESETSTAT');
    // A subscription starts over until the connection for commands is back too, and has confirmed it.
    await waitFor(async () => (await fixture.redis.info('commandstats')).includes('cmdstat_publish'));
    await waitFor(async () => (await subscribers()).some((id) => id !== first));
    await waitFor(() => fixture.warnings.includes('[REDIS_RECOVERED] Redis is back.'));
    await fixture.client().forceRelease('order');
    expect(await waitFor(() => lock.lost)).toMatchObject({ reason: 'forced' });
  });

  test.each([1, 3])('that were just dropped silently do not fail a single attempt on %d servers', async (count) => {
    const networks = await Promise.all(
      Array.from({ length: count }, async () => fixture.proxy((await fixture.ownRedis()).port)),
    );
    const nodes = networks.map(({ url }) => url);
    const where = count === 1 ? { connection: nodes[0] } : { connection: undefined, nodes, nodeTimeout: 500 };
    const client = fixture.client({ ...where, commandTimeout: '2s' });
    await connected(client);
    for (const network of networks) network.freeze();
    const outcomes = await Promise.all([client.tryRun('order', () => 1), client.isLocked('other')]);
    expect(outcomes).toEqual([{ ran: true, value: 1 }, false]);
  });
});
