import { describe, expect, jest, test } from '@jest/globals';
import { Redis, type RedisOptions } from 'ioredis';
import { LockArgumentError } from '../../../shared/lock.errors.js';
import { parseStartupNodes } from '../cluster/cluster-nodes.js';
import { openCluster, openRedis, type RedisServerSource } from '../ioredis/open-connection.js';
import { parseRedisUrl } from './redis-url.js';

function refusal(attempt: () => unknown): string {
  try {
    attempt();
  } catch (error) {
    if (error instanceof LockArgumentError) return error.message;
    throw error;
  }
  throw new Error('It was accepted');
}

describe('The URL of a server', () => {
  test.each<[string, RedisOptions]>([
    ['redis://localhost:6379', {}],
    ['rediss://10.0.0.5:7000/3', { host: '10.0.0.5', port: 7000, db: 3, tls: true as never }],
    ['redis://locks:p%2Fw%23@a?family=6&db=2', { host: 'a', username: 'locks', password: 'p/w#', family: 6, db: 2 }],
    ['/run/redis.sock?db=2', { path: '/run/redis.sock', db: 2 }],
  ])('is parsed completely: %s', (url, options) => {
    expect(parseRedisUrl(url)).toEqual(options);
  });

  test.each([
    ['redis://locks:12#hunter2@redis.internal:6379', '"#"'],
    ['redis://locks:12/hunter2@redis.internal:6379', 'not a database number'],
    ['redis://redis.internal/shop', 'not a database number'],
    ['redis://:hunter2#@redis.internal', 'write / ? # @ % as %2F'],
    ['redis://:hunter2%@redis.internal', 'cannot be parsed'],
    ['redis://locks%:12hunter2@redis.internal', 'cannot be parsed'],
    ['redis://redis.internal?ssl=true', 'Start it with rediss://'],
    [{ url: 'redis://:hunter2@redis.internal' }, 'Pass a URL directly as "connection"'],
    [{ url: 'rediss://:hunter2@redis.internal', tls: { ca: 'pem' } }, 'new Redis(url, { tls, lazyConnect: true })'],
    [{ host: 'rediss://:hunter2@redis.internal' }, 'Pass a URL directly as "connection"'],
    [{ sentinels: ['redis://a:26379'], name: 'locks' }, '"sentinels" as { host, port }'],
  ])('is rejected if a part of it would be lost: %j', (source, what) => {
    const message = refusal(() => openRedis(source as RedisServerSource, 1_000));
    expect(message).toContain(what);
    expect(message).not.toContain('hunter2');
  });

  test('is parsed without connecting, even with an empty "lazyConnect"', () => {
    const connect = jest.spyOn(Redis.prototype, 'connect').mockResolvedValue();
    parseRedisUrl('redis://redis.invalid?lazyConnect=');
    const { length } = connect.mock.calls;
    connect.mockRestore();
    expect(length).toBe(0);
  });

  test('has no part of an unescaped password in its warning', () => {
    const warnings: string[] = [];
    parseRedisUrl('redis://locks:?hunter2=x@redis.invalid', (what) => warnings.push(what));
    expect(warnings).toEqual([expect.not.stringContaining('hunter2')]);
  });
});

describe('The startup nodes of a Cluster', () => {
  test('share the options of any one URL', () => {
    const nodes = ['rediss://locks:secret@a:7000/0', 'rediss://b:7001', 'rediss://c?family=6'];
    expect(parseStartupNodes(nodes)).toEqual({
      hosts: ['a', 'b', 'c'],
      nodes: [
        { host: 'a', port: 7000 },
        { host: 'b', port: 7001 },
        { host: 'c', port: 6379 },
      ],
      common: { username: 'locks', password: 'secret', family: 6, tls: {} },
    });
  });

  test('have no common options if they are plain addresses', () => {
    expect(parseStartupNodes([{ host: 'a', port: 7000 }, 'b:7001', 7002, 'redis://c'])).toEqual({
      hosts: ['a', 'b', 'localhost', 'c'],
      nodes: [
        { host: 'a', port: 7000 },
        { host: 'b', port: 7001 },
        { host: '127.0.0.1', port: 7002 },
        { host: 'c', port: 6379 },
      ],
      common: {},
    });
  });

  test.each([
    [['rediss://a', 'redis://b'], 'both with TLS (rediss://) and without'],
    [['redis://:one@a', 'redis://:other@b'], 'more than one "password"'],
    [['redis://a/3'], 'specifies database 3, but the database cannot be set per node'],
    [['REDISS://a'], 'must be redis://host:port, rediss://… or { host, port }'],
    [['/run/redis.sock'], 'must be redis://host:port, rediss://… or { host, port }'],
    [['redis://a#b'], '"#"'],
  ])('are rejected if they are invalid or contradictory: %j', (cluster, what) => {
    expect(refusal(() => openCluster({ cluster }, 1_000))).toContain(what);
  });
});
