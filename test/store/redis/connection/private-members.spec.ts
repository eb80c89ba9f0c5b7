import { expect, test } from '@jest/globals';
import { Cluster, Redis, SentinelConnector } from 'ioredis';
import { Cluster as Cluster6, Redis as Redis6 } from 'ioredis6';
import { openCluster, openRedis } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import { startCluster } from '../../../../scripts/lib/topologies/index.mjs';
import { LockFixture } from '../../../support/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/redis.js';
import { waitFor } from '../../../support/wait-for.js';

type Change = (client: Record<string, unknown>) => void;

/** A client whose duplicates differ from those of this ioredis. */
function changed<Client extends Redis | Cluster>(client: Client, change: Change): Client {
  const duplicate = client.duplicate.bind(client) as unknown as (...args: unknown[]) => Record<string, unknown>;
  return Object.assign(client, {
    duplicate: (...args: unknown[]) => {
      const copy = duplicate(...args);
      change(copy);
      return copy;
    },
  });
}

/** A member is missing while we look for it, and back when ioredis needs it. */
function hide(owner: object, name: string, until: (restore: () => void) => void): void {
  const value: unknown = Reflect.get(owner, name);
  Reflect.set(owner, name, undefined);
  until(() => Reflect.set(owner, name, value));
}

describeWithRedisServer('A version of ioredis that has changed a private member', () => {
  const fixture = LockFixture.use();

  function collect(): { members: string[]; warn: (code: string, message: string) => void } {
    const members: string[] = [];
    return {
      members,
      warn: (code, message) => void members.push(`${code} ${/has no (.*) of the/.exec(message)?.[1]}`),
    };
  }

  function open(source: Parameters<typeof openRedis>[0]): { redis: Redis; members: string[] } {
    const warnings = collect();
    const redis = openRedis(source, 10_000, true, undefined, warnings).on('error', () => {});
    fixture.closeLater(() => redis.disconnect());
    return { redis, members: warnings.members };
  }

  test.each([Redis, Redis6 as unknown as typeof Redis])('is not ioredis 5 or 6: %#', async (Client) => {
    const { redis, members } = open(new Client(fixture.server.url, { lazyConnect: true }));
    await new Promise((resolve) => redis.once('ready', resolve));
    expect(members).toEqual([]);
  });

  test.each(['stream', 'condition', 'commandQueue'])('gets a warning: %s', async (name) => {
    const own = changed(new Redis(fixture.server.url, { lazyConnect: true }), (copy) => {
      const redis = copy as unknown as Redis;
      redis.once('connect', () => hide(redis, name, (restore) => process.nextTick(restore)));
    });
    const { members } = open(own);
    expect(await waitFor(() => members[0])).toBe(`DEPENDENCY_CHANGED Redis.${name}`);
  });

  test('gets a warning in the log of a lock client: connector', async () => {
    const connection = changed(new Redis(fixture.server.url, { lazyConnect: true }), (copy) => {
      copy['status'] = 'end';
      hide(copy, 'connector', queueMicrotask);
    });
    fixture.client({ connection });
    expect(await waitFor(() => fixture.warnings[0])).toMatch(
      /^\[DEPENDENCY_CHANGED] .*ioredis has no Redis\.connector/,
    );
  });

  test('gets a warning: the ready check', async () => {
    const own = changed(new Redis(fixture.server.url, { lazyConnect: true }), (copy) => {
      copy['_readyCheck'] = (done: (error: null, info: object) => void) => done(null, {});
    });
    const { members } = open(own);
    expect(await waitFor(() => members[0])).toBe('DEPENDENCY_CHANGED ready check');
  });

  test("gets a warning: an error's command", () => {
    const { redis, members } = open(fixture.server.url);
    redis.emit('error', Object.assign(new Error('ERR DB index is out of range'), { name: 'ReplyError' }));
    expect(members).toEqual(['DEPENDENCY_CHANGED ReplyError.command']);
  });

  test.each(['resolve', 'connectToSentinel'])("gets a warning: the Sentinel connector's %s", (name) => {
    const { prototype } = SentinelConnector;
    const method = Object.getOwnPropertyDescriptor(prototype, name) ?? {};
    Reflect.deleteProperty(prototype, name);
    const { members } = open({ sentinels: [{ host: '127.0.0.1', port: fixture.server.port }], name: 'locks' });
    Object.defineProperty(prototype, name, method);
    expect(members).toEqual(['DEPENDENCY_CHANGED SentinelConnector']);
  });

  test('gets a warning for each member of a Cluster, and ioredis 5 and 6 get none', async () => {
    await using servers = await startCluster({ masters: 1, replicasPerMaster: 0 });
    const membersOf = async (own: Cluster): Promise<string[]> => {
      const warnings = collect();
      const cluster = openCluster(own, 10_000, undefined, warnings).on('error', () => {});
      await new Promise((resolve) => cluster.once('ready', resolve));
      cluster.disconnect();
      return warnings.members;
    };
    const own = (Client = Cluster): Cluster => new Client(servers.seeds, { lazyConnect: true });
    expect([await membersOf(own()), await membersOf(own(Cluster6 as never))]).toEqual([[], []]);
    for (const name of ['startupNodes', 'refreshSlotsCache']) {
      const members = await membersOf(changed(own(), (copy) => hide(copy, name, queueMicrotask)));
      expect(members).toEqual([`DEPENDENCY_CHANGED Cluster.${name}`]);
    }
    const bypassing = changed(own(), (copy) => {
      const cluster = copy as unknown as Cluster;
      cluster.on('+node', (node: Redis) => queueMicrotask(() => Reflect.deleteProperty(node, 'duplicate')));
      const ask = (copy['getInfoFromNode'] as (node: Redis, done: unknown) => void).bind(copy);
      copy['getInfoFromNode'] = (node: Redis, done: unknown) => queueMicrotask(() => ask(node, done));
    });
    expect(await membersOf(bypassing)).toEqual(['DEPENDENCY_CHANGED request for the slots']);
  });
});
