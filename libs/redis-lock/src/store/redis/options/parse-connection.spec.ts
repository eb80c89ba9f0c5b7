import { describe, expect, test } from '@jest/globals';
import { Cluster, Redis, type RedisOptions } from 'ioredis';
import { LockArgumentError } from '../../../shared/lock.errors.js';
import { parseConnection } from './parse-connection.js';
import { parseRedisUrl } from './redis-url.js';

function read(source: unknown): { options: unknown; warnings: string[] } {
  const warnings: string[] = [];
  const result = parseConnection(source as never, (what) => warnings.push(what));
  return { options: typeof result === 'string' ? parseRedisUrl(result) : result, warnings };
}

describe('A connection from the environment', () => {
  test.each<[unknown, object]>([
    [' redis://a/2\r\n', { host: 'a', db: 2 }],
    ['redis://a?tls=false', { host: 'a', tls: false }],
    ['redis://a?tls=1', { host: 'a', tls: true }],
    ['redis://a?ssl=False', { host: 'a' }],
    ['rediss://a?ssl=true', { host: 'a', tls: true }],
    ['redis://a?password=p%26%20w@', { host: 'a', password: 'p& w@' }],
    ['redis://[::1]?connectTimeout=500&noDelay=off', { host: '::1', connectTimeout: 500, noDelay: false }],
    ['/run/redis.sock?tls=0\n', { path: '/run/redis.sock', tls: false }],
    [
      { host: 'a\r', port: '7000 ', db: '2', family: '6', tls: '', password: ' 1 ' },
      { host: 'a', port: 7000, db: 2, family: 6, tls: false, password: ' 1 ' },
    ],
    [{ tls: { rejectUnauthorized: 'false' } }, { tls: { rejectUnauthorized: false } }],
    [{ tls: { rejectUnauthorized: '' } }, { tls: { rejectUnauthorized: '' } }],
    [
      { host: 'a', ttl: 5 },
      { host: 'a', ttl: 5 },
    ],
    [
      { port: 7000, password: 'p', connectionName: 'n' },
      { port: 7000, password: 'p', connectionName: 'n' },
    ],
    [{ tls: 'RedisCloudFixed' }, { tls: 'RedisCloudFixed' }],
    [
      { sentinels: [{ host: ' a', port: '26379' }], name: 'm ', port: NaN, enableTLSForSentinelMode: 'false' },
      { sentinels: [{ host: 'a', port: 26379 }], name: 'm', port: NaN, enableTLSForSentinelMode: false },
    ],
    [
      { cluster: [' a:1', { host: 'b', port: '2' }], options: { redisOptions: { tls: 'no' } } },
      { cluster: ['a:1', { host: 'b', port: 2 }], options: { redisOptions: { tls: false } } },
    ],
  ])('is parsed without warnings: %j', (source, options) => {
    expect(read(source)).toEqual({ options, warnings: [] });
  });

  test.each<[unknown, object, string]>([
    ['redis://a?pasword=hunter2', { host: 'a' }, '"pasword"'],
    ['redis://a?password=x&hunter2', { host: 'a', password: 'x' }, 'without a value'],
    ['redis://a?Connector=x', { host: 'a' }, '"Connector"'],
    ['rediss://a?tls=false', { host: 'a', tls: true }, 'TLS stays on'],
    ['redis://a?tls=require', { host: 'a', tls: true }, '"tls"'],
    [{ port: '7000 # staging' }, { port: 7000 }, '"port"'],
    [{ connectTimeout: NaN }, {}, '"connectTimeout"'],
  ])('is accepted with a warning: %j', (source, options, what) => {
    expect(read(source)).toEqual({ options, warnings: [expect.stringContaining(what)] });
    expect(read(source).warnings.join()).not.toContain('hunter2');
  });

  class Config {
    host = 'a';
    get db(): number {
      return 2;
    }
  }

  test.each<[string, unknown]>([
    ['ioredis ignores "db", because it\'s a getter of a class. Pass a plain object', new Config()],
    ['ioredis ignores "db"', { cluster: ['a:1'], options: { redisOptions: new Config() } }],
    ['ioredis ignores "ssl", so the password would be sent without TLS. Write tls: {}', { host: 'a', ssl: true }],
    ['ioredis ignores "ssl"', { host: 'a', ssl: { rejectUnauthorized: false } }],
    ['ioredis ignores "ssl"', { host: 'a', ssl: 'true', tls: 'false' }],
    ['ioredis ignores "ssl"', { sentinels: [{ host: 'a', port: 1 }], name: 'm', ssl: true }],
    ['ioredis ignores "ssl"', { cluster: ['a:1'], options: { redisOptions: { ssl: true } } }],
    ['ioredis ignores "ssl"', new Redis({ lazyConnect: true, ssl: true } as RedisOptions)],
    ['ioredis ignores "ssl"', new Cluster(['a:1'], { lazyConnect: true, redisOptions: { ssl: true } as RedisOptions })],
    ['ioredis ignores "socket.tls"', { host: 'a', socket: { tls: true } }],
    ['ioredis ignores "hostname", so it would use localhost. Set "host"', { hostname: 'a', port: 7000 }],
    ['ioredis ignores "hostname"', { host: '', hostname: 'a' }],
    ['ioredis ignores "uri"', { uri: 'redis://:hunter2@a' }],
    ['ioredis ignores "socket"', { socket: { host: 'a' } }],
    ['Pass it as "credentials"', { host: 'a', password: String }],
    ['next to "connection"', { host: 'a', credentials: String }],
  ])('is refused if ioredis would ignore where the locks are, or how to reach them: %s (%#)', (text, source) => {
    expect(() => read(source)).toThrow(text);
    expect(() => read(source)).not.toThrow('hunter2');
  });

  test.each<object>([
    { host: 'a', hostname: 'a', uri: 'redis://a' },
    { host: 'a', ssl: false },
    { host: 'a', ssl: 'false' },
    { host: 'a', ssl: true, tls: {} },
  ])('may be shared with another client: %j', (source) => {
    expect(read(source)).toEqual({ options: source, warnings: [] });
  });

  test.each<[string, unknown]>([
    ['"db"', { db: NaN }],
    ['"db"', { db: '' }],
    ['"db"', { db: -1 }],
    ['"db"', 'redis://a?db=shop'],
    ['"db"', new Redis({ db: NaN, lazyConnect: true })],
    ['"db"', { cluster: ['a:1'], options: { redisOptions: { db: NaN } } }],
    ['"port"', { port: 'tcp://10.0.0.5:6379' }],
    ['"port"', { cluster: [{ host: 'a', port: 70_000 }] }],
    ['"host"', { host: 'a:6379' }],
    ['"host"', { host: '"a"' }],
    ['"host"', 'redis://$REDIS_HOST'],
    ['"sentinels"', { sentinels: 'a:1,b:2', name: 'm' }],
    ['"sentinels"', 'redis://a?sentinels=b&name=m'],
    ['"sentinels[0].port"', { sentinels: [{ host: 'a', port: NaN }], name: 'm' }],
    ['"name"', { sentinels: [{ host: 'a', port: 1 }] }],
    ['"cluster"', { cluster: 'a:1,b:2' }],
    ['%3F', 'redis://locks:12?hunter2@a'],
  ])('is rejected with an error that mentions %s (%#)', (name, source) => {
    expect(() => read(source)).toThrow(LockArgumentError);
    expect(() => read(source)).toThrow(name);
  });
});
