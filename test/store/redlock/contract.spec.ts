import { describe } from '@jest/globals';
import { storeContract, type StoreUnderTest } from 'nestjs-redis-lock/testing';
import { RedlockLockStore } from '../../../libs/redis-lock/src/store/redlock/redlock.store.js';
import { describeWithRedisServer, uniquePrefix } from '../../support/servers/redis.js';
import { opened, REDLOCK_WITHOUT, testStoreContract } from '../contract/run-contract.js';
import { RedlockServers } from './servers.js';

describeWithRedisServer('The Redlock store', () => {
  describe.each([
    [3, true],
    [5, false],
  ])('with %d servers, fencing: %p', (count, fencing) => {
    const servers = RedlockServers.use(count);
    const open = async (): Promise<StoreUnderTest> => {
      const store = new RedlockLockStore({
        nodes: servers.urls,
        prefix: uniquePrefix(),
        nodeTimeoutMs: 5_000,
        commandTimeoutMs: 10_000,
        fencing,
        warnings: { warn: () => {} },
      });
      // A lock that reaches a server only during a listing can be missing from it.
      await store.ping(10_000);
      return opened(store);
    };
    testStoreContract(storeContract(open, { lacks: REDLOCK_WITHOUT }));
  });
});
