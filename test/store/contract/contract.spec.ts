import { describe, expect, test } from '@jest/globals';
import { MemoryLockStore } from 'nestjs-redis-lock/core';
import { storeContract } from 'nestjs-redis-lock/testing';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';
import { withFakeTimers } from '../../support/time/no-time.js';
import { redisStore } from './redis-store.js';
import { opened, testStoreContract } from './run-contract.js';

describe('The memory store', () => {
  test.each(storeContract(async () => opened(new MemoryLockStore()), { lacks: [] }))(
    'meets the contract: $name',
    async ({ run }) => {
      await expect(withFakeTimers(run)).resolves.toBeUndefined();
    },
  );
});

describeWithRedis('The Redis store', () => {
  testStoreContract(storeContract(async () => opened(redisStore(sharedRedisUrl())), { lacks: [] }));
});
