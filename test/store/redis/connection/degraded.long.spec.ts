import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { LockUnavailableError, type LockClient } from 'nestjs-redis-lock/core';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { REDIS_6_0, Service } from '../../../../testkit/network/service-profiles.ts';
import { Cluster, startClusterNode } from '../../../../testkit/topologies/index.ts';
import { connected } from '../../../support/time/connected.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection, timed } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

const IS_REDIS_6 = process.env.TEST_SERVER === 'redis-server=6.2';
const WITH_DEBUG = IS_REDIS_6 ? [] : ['--enable-debug-command', 'yes'];

interface Expected {
  readonly says: RegExp;
  readonly retryable: boolean;
  readonly mayHaveRun: boolean;
}

function unavailable({ says, ...fields }: Expected): object {
  return {
    name: LockUnavailableError.name,
    code: 'LOCK_UNAVAILABLE',
    httpStatus: 503,
    key: 'order',
    ...fields,
    details: expect.stringMatching(says),
  };
}

/** What passes by itself. */
function passing(says: RegExp): object {
  return unavailable({ says, retryable: true, mayHaveRun: false });
}

describeWithRedisServer('A Redis that cannot serve', () => {
  const fixture = LockFixture.use();

  /**
   * A server without some commands that has been started again and loads its data, for over 5 s. That outlasts the
   * retries of a client whose `commandTimeout` is 1 s.
   */
  async function loading(missing: readonly string[]): Promise<{ server: RedisServer; restarted: Promise<void> }> {
    const renamed = missing.flatMap((command) => ['--rename-command', command, '']);
    const server = await fixture.ownRedis(...WITH_DEBUG, ...SLOW_LOADING, '--key-load-delay', '3500', ...renamed);
    const redis = newRedis(server.url, { enableReadyCheck: false, disableClientInfo: true, retryStrategy: null });
    redis.on('error', () => {});
    await redis.call('DEBUG', 'POPULATE', '1500', 'data', VALUE_BYTES);
    await redis.save();
    await server.kill();
    const restarted = server.restart();
    await waitFor(() => server.output.includes('Loading RDB'));
    return { server, restarted };
  }

  test('tells the caller to connect to the master if it is a replica', async () => {
    const replica = await fixture.ownRedis('--replicaof', '127.0.0.1', String(fixture.server.port));
    const redis = fixture.userClient({}, replica.url);
    await waitFor(async () => /master_link_status:up/.test(await redis.info('replication')));
    const client = fixture.client({ connection: replica.url, commandTimeout: '2s' });
    await connected(client);
    expect(await rejection(client.acquire('order', { wait: 0 }))).toMatchObject(
      passing(/is a replica; connect to the master/),
    );
    // It passes when the replica becomes the master; who waits long enough is served.
    const acquiring = client.acquire('order', { wait: '30s' });
    await redis.replicaof('NO', 'ONE');
    expect(await (await acquiring).release()).toBe('released');
  });

  test('serves a single attempt once it has loaded its data behind an open connection', async () => {
    const server = await fixture.ownRedis(...WITH_DEBUG, ...SLOW_LOADING);
    const redis = fixture.userClient({}, server.url);
    const client = fixture.client({ connection: server.url });
    await connected(client);
    await redis.call('DEBUG', 'POPULATE', '1000', 'data', VALUE_BYTES);
    const loaded = redis.call('DEBUG', 'RELOAD');
    await waitFor(() => server.output.includes('Loading RDB'));
    expect(await client.tryRun('order', () => 1)).toEqual({ ran: true, value: 1 });
    await loaded;
    expect(await redis.info('errorstats')).toContain('errorstat_LOADING');
  });

  test.each([
    { said: 'by INFO and SCRIPT LOAD', missing: [] },
    { said: 'by SCRIPT LOAD alone', missing: ['INFO'] },
    { said: 'by INFO alone', missing: ['SCRIPT'] },
  ])('reports that it is loading after a restart, detected $said, and then serves the waiters', async ({ missing }) => {
    const { server, restarted } = await loading(missing);
    const hasty = fixture.client({ connection: server.url, commandTimeout: 1_000 });
    const patient = fixture.client({ connection: server.url, commandTimeout: '30s' });
    const isLocked = patient.isLocked('order');
    const acquiring = patient.acquire('order', { wait: '30s' });
    const refused = await rejection(hasty.isLocked('order'));
    expect(refused).toMatchObject(passing(/: Redis is still loading its data \(LOADING /));
    await restarted;
    expect(await isLocked).toBe(false);
    expect(await (await acquiring).release()).toBe('released');
  });

  test('serves the waiters after loading its data, without INFO or SCRIPT LOAD', async () => {
    const { server, restarted } = await loading(['INFO', 'SCRIPT']);
    const client = fixture.client({ connection: server.url });
    const acquiring = client.acquire('order', { wait: '30s' });
    expect(await client.isLocked('other')).toBe(false);
    await restarted;
    expect(await (await acquiring).release()).toBe('released');
  });

  test('reports a missing permission immediately, without a retry', async () => {
    const username = `limited-${fixture.prefix}`;
    await fixture.redis.acl('SETUSER', username, 'on', '>secret', '~*', '&*', '+@all', '-evalsha', '-eval');
    const client = fixture.client({
      connection: { host: '127.0.0.1', port: fixture.server.port, username, password: 'secret' },
    });
    const says = /lacks a permission; see the ACL in docs\/redis-setups.md \(NOPERM/;
    const expected = unavailable({ says, retryable: false, mayHaveRun: true });
    const { ms, result } = await timed(async () => rejection(client.acquire('order', { wait: '30s' })));
    expect(result).toMatchObject(expected);
    expect(ms).toBeLessThan(5_000);
  });

  test('reports immediately that it is too old, and works after an upgrade', async () => {
    const service = await Service.before(fixture.server.port, REDIS_6_0);
    fixture.closeLater(() => service.network.close());
    const client = fixture.client({ connection: service.connection });
    const says = /: Redis 6\.0\.16 is too old: 6\.2 or later is needed\. Retrying will not help/;
    const expected = unavailable({ says, retryable: false, mayHaveRun: false });
    const log = await fixture.commandLog();
    const { ms } = await timed(async () => {
      expect(await rejection(client.acquire('order', { wait: '30s' }))).toMatchObject(expected);
      expect(await rejection(client.isLocked('order'))).toMatchObject(expected);
    });
    expect(ms).toBeLessThan(5_000);
    expect(await log.scripts()).toEqual([]);
    expect(await fixture.redisKeys()).toEqual([]);
    // The server has been upgraded.
    service.profile = {};
    await fixture.redis.call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes');
    const lock = await waitFor(async () => client.acquire('order').catch(() => undefined));
    expect(await lock.release()).toBe('released');
  });

  test('is used if it reports an old version but can run the scripts', async () => {
    const service = await Service.before(fixture.server.port, { info: REDIS_6_0.info });
    fixture.closeLater(() => service.network.close());
    const client = fixture.client({ connection: service.connection });
    expect(await client.run('order', () => 'served', { wait: '30s' })).toBe('served');
    expect(fixture.warnings).toEqual([]);
  });
});

/** Each key takes a ms or so, and clients get replies meanwhile. */
const SLOW_LOADING = [
  '--key-load-delay',
  '2000',
  ...(IS_REDIS_6 ? ['--rdbcompression', 'no'] : ['--loading-process-events-interval-bytes', '1024']),
];

/** Redis 6.2 replies only after each 2 MB that it has loaded. */
const VALUE_BYTES = IS_REDIS_6 ? 50_000 : 200;

describeWithRedisServer('A Cluster server that is configured as a single Redis', () => {
  const fixture = LockFixture.use();
  let node: RedisServer;
  let other: RedisServer;
  let redis: Redis;
  let ofOther: Redis;
  let client: LockClient;

  beforeAll(async () => {
    // On a busy machine neither takes the other for failed, which would end the service.
    const patient = { args: ['--cluster-node-timeout', '15000'] };
    [node, other] = await Promise.all([startClusterNode(patient), startClusterNode(patient)]);
    [redis, ofOther] = [newRedis(node.url), newRedis(other.url)];
  });

  afterAll(async () => {
    for (const each of [redis, ofOther]) each.disconnect();
    await Promise.all([node.stop(), other.stop()]);
  });

  const connect = async (): Promise<void> => {
    client = fixture.client({ connection: node.url, commandTimeout: '1s' });
    await waitFor(async () =>
      client.inspect('order').then(
        () => true,
        (error: Error) => !/unreachable/.test(error.message),
      ),
    );
  };

  const askForCluster = unavailable({
    says: /is a Cluster node; connect to it as a Cluster \(see docs\/redis-setups\.md\)/,
    retryable: false,
    mayHaveRun: false,
  });

  test('reports a retryable error if no server has the slot', async () => {
    await connect();
    const expected = passing(/is not serving this key's slot.*redis-cli --cluster check.*CLUSTERDOWN/);
    expect(await rejection(client.isLocked('order'))).toMatchObject(expected);
    // Valkey 9 first notices that the keys are in two slots.
    const refused = await rejection(client.acquire('order', { wait: 0 }));
    expect(refused).toMatchObject(String(refused).includes('CROSSSLOT') ? askForCluster : expected);
  });

  test('tells the caller to connect as a Cluster if another server has the slot (MOVED) or is importing it (ASK)', async () => {
    await connect();
    await ofOther.call('CLUSTER', 'ADDSLOTS', ...Array(16_384).keys());
    await redis.call('CLUSTER', 'MEET', '127.0.0.1', String(other.port));
    const answer = async (): Promise<string> => client.isLocked('order').then(String, String);
    await waitFor(async () => /MOVED/.test(await answer()));
    expect(await rejection(client.isLocked('order'))).toMatchObject(askForCluster);
    // The counter of the tokens has a slot of its own.
    expect(await rejection(client.acquire('order', { wait: '30s' }))).toMatchObject(askForCluster);
    expect(await client.health()).toMatchObject({
      status: 'down',
      problems: [{ message: expect.stringContaining('connect to it as a Cluster') }],
    });

    const slot = await redis.cluster('KEYSLOT', `${fixture.prefix}:{order}`);
    const cluster = new Cluster([node, other]);
    await cluster.moveSlot(slot, node);
    await cluster.beginMove(slot, other);
    await waitFor(async () => /ASK/.test(await answer()));
    expect(await rejection(client.isLocked('order'))).toMatchObject(askForCluster);
    await cluster.finishMove(slot, other);
  });

  test("reports a retryable error while the slot's keys are migrating (TRYAGAIN)", async () => {
    await connect();
    const name = `${fixture.prefix}:{order}`;
    const slot = await redis.cluster('KEYSLOT', name);
    const cluster = new Cluster([node, other]);
    await cluster.moveSlot(slot, node);
    await redis.hset(name, 'gone-1-a#1/1000000000000000', '1');
    await cluster.beginMove(slot, other);
    expect(await rejection(client.isLocked('order'))).toMatchObject(
      // Redis 6.2 replies with ASK, even if it still has some of the keys.
      IS_REDIS_6 ? askForCluster : passing(/is moving to another Cluster node.*TRYAGAIN/),
    );
  });
});
