import { describe, expect, test } from '@jest/globals';
import { clientOptions, readTarget } from './target.js';

describe('The connection flags', () => {
  test('take precedence over the URL, which takes precedence over $REDIS_URL', () => {
    const env = { REDIS_URL: 'redis://elsewhere', REDIS_PASSWORD: 'secret' };
    const { servers } = readTarget({ url: 'redis://a:b@host:1/2', user: 'ops', db: '3' }, env);
    expect(servers).toEqual([
      expect.objectContaining({ host: 'host', port: 1, username: 'ops', password: 'secret', db: 3 }),
    ]);
    expect(readTarget({}, env).servers[0]).toMatchObject({ host: 'elsewhere' });
  });

  test('select the database of a Cluster', () => {
    const { connection } = clientOptions(readTarget({ cluster: 'a:1', db: '3' }, {}));
    expect(connection).toMatchObject({ cluster: [{ host: 'a', port: 1 }], options: { redisOptions: { db: 3 } } });
  });

  test('name Sentinels, with a password of their own', () => {
    const flags = { sentinel: 'a,[::1]:1', masterName: 'mymaster', tls: true };
    const target = readTarget(flags, { REDIS_SENTINEL_PASSWORD: 'theirs', REDIS_PASSWORD: 'ours' });
    const addresses = [{ host: 'a', port: 26379 }, { host: '::1', port: 1 }]; // prettier-ignore
    expect(target.servers).toMatchObject([
      {
        sentinels: addresses,
        name: 'mymaster',
        password: 'ours',
        sentinelPassword: 'theirs',
        sentinelTLS: {},
        tls: {},
      },
    ]);
    expect(target.sentinels).toMatchObject(addresses.map((address) => ({ ...address, password: 'theirs', tls: {} })));
  });

  test('apply the credentials to every node of a Cluster', () => {
    const target = readTarget({ cluster: 'a:7000,b:7001', user: 'ops' }, { REDIS_PASSWORD: 'secret' });
    expect(clientOptions(target).connection).toMatchObject({
      cluster: [{ host: 'a', port: 7000 }, { host: 'b', port: 7001 }], // prettier-ignore
      options: { redisOptions: { username: 'ops', password: 'secret' } },
    });
  });

  test('do not split a list of URLs at a comma in a password', () => {
    const { servers } = readTarget({ node: 'redis://:a,b@x,redis://y,/tmp/z.sock' }, {});
    expect(servers).toMatchObject([{ host: 'x', password: 'a,b' }, { host: 'y' }, { path: '/tmp/z.sock' }]);
  });
});
