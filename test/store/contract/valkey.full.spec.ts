import { afterAll, beforeAll } from '@jest/globals';
import { storeContract } from 'nestjs-redis-lock/testing';
import { findValkeyServer, startRedis, type RedisServer } from '../../../testkit/servers/index.ts';
import { describeWithValkey } from '../../support/servers/redis.js';
import { redisStore } from './redis-store.js';
import { opened, testStoreContract } from './run-contract.js';

describeWithValkey('The Redis store with Valkey', () => {
  let valkey: RedisServer;
  beforeAll(async () => {
    valkey = await startRedis({ program: findValkeyServer() });
  });
  afterAll(async () => valkey.stop());

  testStoreContract(storeContract(async () => opened(redisStore(valkey.url)), { lacks: [] }));
});
