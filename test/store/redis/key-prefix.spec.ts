import { expect, test } from '@jest/globals';
import { Cluster } from 'ioredis';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { LockFixture } from '../../support/lock-fixture.js';
import { describeWithRedisServer } from '../../support/redis.js';

describeWithRedisServer("ioredis's keyPrefix", () => {
  const fixture = LockFixture.use();
  const keyPrefix = 'staging:';
  const address = (): { host: string; port: number } => ({ host: '127.0.0.1', port: fixture.server.port });
  const warnings = (): string[] => fixture.warnings.filter((warning) => warning.includes('keyPrefix'));

  test.each<[string, () => LockClientOptions['connection']]>([
    ['options', () => ({ ...address(), keyPrefix })],
    ['a URL', () => `${fixture.server.url}?keyPrefix=${keyPrefix}`],
    ['a client', () => fixture.userClient({ keyPrefix })],
    ['Sentinel options', () => ({ sentinels: [address()], name: 'main', keyPrefix })],
    ['Cluster options', () => ({ cluster: [address()], options: { redisOptions: { keyPrefix } } })],
    ['a Cluster client', () => new Cluster([address()], { keyPrefix, lazyConnect: true })],
  ])('in %s logs a warning unless "prefix" contains it', (_, connection) => {
    fixture.client({ connection: connection(), prefix: 'staging:lock' });
    expect(warnings()).toEqual([]);
    fixture.client({ connection: connection(), prefix: undefined });
    fixture.client({ connection: connection(), prefix: 'shop' });
    expect(warnings()).toEqual(
      Array(2).fill(expect.stringMatching(/keyPrefix 'staging:'.* Set "prefix".* Stop all nodes/)),
    );
  });

  test('on any of the Redlock servers logs a warning', () => {
    const nodes = ['shop:', keyPrefix, undefined].map((each, at) => ({
      host: '127.0.0.1',
      port: fixture.server.port,
      db: at,
      keyPrefix: each,
    }));
    fixture.client({ connection: undefined, nodes, prefix: 'shop' });
    expect(warnings()).toEqual([expect.stringContaining("keyPrefix 'staging:'")]);
  });

  test.each([
    ['shop:staging:', 'shop:staging', 0],
    ['shop:staging', 'shop:staging:lock', 0],
    ['staging:', 'shop-staging', 0],
    ['staging', 'staginglock', 0],
    ['{shop}/staging/', 'shop:staging', 0],
    ['shop:staging:', 'shop', 1],
    ['prod:', 'products', 1],
    ['app1:', 'app10', 1],
    ['shop:预发:', 'shop', 1],
  ])('%j with the prefix %j logs %d warnings', (given, prefix, count) => {
    fixture.client({ connection: { ...address(), keyPrefix: given }, prefix });
    expect(warnings()).toHaveLength(count);
  });

  test.each<[LockClientOptions['warnings'], number]>([
    ['throw', 1],
    [{ KEY_PREFIX_IGNORED: 'throw' }, 1],
    [{ KEY_PREFIX_IGNORED: 'off' }, 0],
  ])('does not stop a client that has a "prefix", with warnings: %j', async (actions, count) => {
    const locks = fixture.client({ connection: { ...address(), keyPrefix }, prefix: 'lock', warnings: actions });
    expect(await locks.run('order', () => 'done')).toBe('done');
    expect(warnings()).toHaveLength(count);
  });

  test('logs nothing if it is empty', () => {
    fixture.client({ connection: fixture.userClient({}), prefix: undefined });
    expect(warnings()).toEqual([]);
  });
});
