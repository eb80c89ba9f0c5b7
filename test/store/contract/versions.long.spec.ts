import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { storeContract } from 'nestjs-redis-lock/testing';
import { startRedis, type RedisServer } from '../../../testkit/servers/index.ts';
import { describeWithRedisServer, newRedis } from '../../support/servers/redis.js';
import { redisStore } from './redis-store.js';
import { opened, testStoreContract } from './run-contract.js';

const version = String(process.env.TEST_SERVER);

describeWithRedisServer(`The Redis store on ${version}`, () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis();
  });
  afterAll(async () => server.stop());

  test('runs on a server of that version', async () => {
    const redis = newRedis(server.url);
    const info = await redis.info('server').finally(() => redis.disconnect());
    expect(info).toContain(`${version.replace('-server=', '_version:')}.`);
  });

  testStoreContract(storeContract(async () => opened(redisStore(server.url)), { lacks: [] }));
});
