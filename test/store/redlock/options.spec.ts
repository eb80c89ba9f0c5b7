import { describe, expect, test } from '@jest/globals';
import { Redis } from 'ioredis';
import { createLockClient, LockArgumentError, type LockClientOptions } from 'nestjs-redis-lock/core';
import { documentedPermissions, makeUser, refusals } from '../../support/servers/acl.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { RedlockServers } from './servers.js';

const url = (port: number): string => `redis://127.0.0.1:${port}`;
const three = [url(1), url(2), url(3)];

function refusal(options: unknown): Error {
  try {
    createLockClient(options as LockClientOptions);
  } catch (error) {
    if (error instanceof LockArgumentError) return error;
    throw error;
  }
  throw new Error('It was accepted');
}

describe('The option "nodes"', () => {
  test.each([
    ['no server', [], 'odd number'],
    ['one server', [url(1)], 'odd number'],
    ['two servers', [url(1), url(2)], 'odd number'],
    ['four servers', [...three, url(4)], 'odd number'],
    ['a string', url(1), 'odd number'],
    ['null', null, 'odd number'],
    ['the same URL twice', [url(1), url(2), url(1)], 'twice'],
    ['one server as a URL and as options', [url(1), url(2), { host: '127.0.0.1', port: 1 }], 'twice'],
    ['a Cluster', [url(1), url(2), { cluster: [{ host: '127.0.0.1', port: 1 }] }], 'Cluster'],
    ['an invalid address', [url(1), url(2), 'localhost:6379'], 'must be a URL'],
  ])('is rejected with %s', (_, nodes, what) => {
    expect(refusal({ nodes }).message).toContain(what);
  });

  test('is rejected with the same client twice', () => {
    const client = new Redis({ lazyConnect: true });
    expect(refusal({ nodes: [client, url(1), client] }).message).toContain('twice');
  });

  test.each([{ nodes: three, connection: url(1) }, { nodes: three, store: 'memory' }, {}])(
    'must be the only source of servers: %j',
    (options) => {
      expect(refusal(options).message).toContain('exactly one of "connection", "nodes" and "store"');
    },
  );

  test.each([{ nodeTimeout: 0 }, { nodeTimeout: 'soon' }, { fencing: 1 }])(
    'validates its related options: %j',
    (more) => {
      expect(refusal({ nodes: three, ...more }).message).toContain(`"${Object.keys(more)[0]}"`);
    },
  );

  test.each([
    [{ fair: true }, /"fair" must be false.*\(got true\)/],
    [{ replicas: { ack: 1 } }, /"replicas" must be false.*\(got \{/],
  ])('is rejected together with %j', (more, what) => {
    expect(refusal({ nodes: three, ...more }).message).toMatch(what);
  });
});

describeWithRedisServer('A Redlock client', () => {
  const servers = RedlockServers.use(3);

  test('rejects only the calls that need an unsupported feature', async () => {
    const client = await servers.connectedClient();
    await expect(client.acquire('k', { fair: true })).rejects.toThrow(
      'must be false, because this store has no wait queue',
    );
    await expect(client.acquire('k', { replicas: { ack: 1 } })).rejects.toThrow('"replicas"');
    const lock = await client.acquire('k', { fair: false, replicas: false });
    expect(await lock.release()).toBe('released');
  });

  test('reports how many servers hold a lock', async () => {
    const client = await servers.connectedClient();
    await using lock = await client.acquire('k');
    expect(lock.nodes).toBeGreaterThanOrEqual(2);
  });
});

describeWithRedisServer('Redlock as a user with the documented permissions', () => {
  const servers = RedlockServers.use(3);

  test('works without a single refused command', async () => {
    await makeUser(servers.servers, 'locks', documentedPermissions(servers.prefix));
    const nodes = servers.servers.map(({ port }) => ({
      host: '127.0.0.1',
      port,
      username: 'locks',
      password: 'secret',
    }));
    const [one, other] = [await servers.connectedClient({ nodes }), await servers.connectedClient({ nodes })];
    const lock = await one.acquire('order', { ttl: '2s' });
    const waiting = other.acquire('order', { wait: '20s' });
    await waitFor(async () => {
      const queues = await Promise.all(
        servers.redis.map(async (redis) => redis.zcard(`${servers.redisKey('order')}:queue`)),
      );
      return queues.every((size) => size === 1);
    });
    await lock.extend('3s');
    expect(await lock.release()).toBe('released');
    const next = await waiting;
    expect(next.fencingToken).toBeGreaterThan(lock.fencingToken);
    expect(await next.release()).toBe('released');
    // A server whose counter is ahead may force a second round for the token.
    await servers.redis[0]?.set(servers.fence, next.fencingToken + 10_000_000);
    const ahead = await one.acquire('order');
    expect(ahead.fencingToken).toBeGreaterThan(next.fencingToken);
    expect(await other.isLocked('order')).toBe(true);
    expect(await ahead.release()).toBe('released');
    await servers.expectNothingLeft();
    expect(await refusals(servers.servers)).toEqual([]);
  });
});
