import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { RedisLockModule } from 'nestjs-redis-lock';
import { freePort } from '../../../testkit/servers/free-port.ts';
import { startRedis } from '../../../testkit/servers/index.ts';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../../support/servers/redis.js';
import { callAll, VARIANTS, type Variant } from './transports.js';

describeWithRedisServer('An app that takes no lock', () => {
  const alone = new Map<Variant, Awaited<ReturnType<typeof callAll>>>();
  // Nest's transport names its channels after the patterns, without a prefix.
  let redis: Awaited<ReturnType<typeof startRedis>>;
  const ports = async () => ({ port: await freePort(), redisPort: redis.port });

  // These run first, because the module patches classes that all apps of a process share.
  beforeAll(async () => {
    redis = await startRedis();
    for (const variant of VARIANTS) alone.set(variant, await callAll(variant, await ports(), []));
  }, 120_000);
  afterAll(async () => redis.stop());

  test.each(VARIANTS)('replies and logs the same over $transport, with $enhancer', async (variant) => {
    const expected = alone.get(variant)!;
    const [, value] = expected['ScopedBound: one value']!;
    // Before Nest 12, gateways have no global interceptors.
    const isIntercepted = variant.enhancer === 'a global interceptor' && !/ws|socket/.test(variant.transport);
    expect(value?.app).toEqual(expect.arrayContaining(['called', isIntercepted ? 'intercepted' : 'subscribed']));
    expect(value?.client.includes('{"event":"reply","data":1}')).toBe(variant.transport !== 'TCP events');
    expect(expected['SingletonShared: throw']?.[1]?.app).toEqual(['called', expect.stringContaining('thrown')]);

    const options = { connection: redis.url, commandTimeout: LONG_COMMAND_TIMEOUT };
    expect(await callAll(variant, await ports(), [RedisLockModule.forRoot(options)])).toEqual(expected);
  });
});
