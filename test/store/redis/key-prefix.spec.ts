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
    ['Cluster options', () => ({ cluster: [address()], options: { redisOptions: { keyPrefix } } })],
    ['a Cluster client', () => new Cluster([address()], { keyPrefix, lazyConnect: true })],
  ])('in %s logs a warning unless "prefix" is set', (_, connection) => {
    fixture.client({ connection: connection(), prefix: 'lock' });
    expect(warnings()).toEqual([]);
    fixture.client({ connection: connection(), prefix: undefined });
    expect(warnings()).toEqual([expect.stringMatching(/keyPrefix 'staging:'.* Set "prefix"/)]);
  });

  test('logs nothing if it is empty', () => {
    fixture.client({ connection: fixture.userClient({}), prefix: undefined });
    expect(warnings()).toEqual([]);
  });
});
