import assert from 'node:assert/strict';
import { LEASE } from '../test-lock.js';
import type { Feature } from '../feature.js';

export const sharedHolds: Feature = {
  name: 'shared holds',
  without: "A lock can't be shared with another process",
  rules: {
    'a joined lock lasts until everybody has left it': async (lock) => {
      const [first, second] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(first);
      assert.equal(await lock.run('join', second, token, LEASE), LEASE, "nobody can join under the lock's token");
      assert.equal(await lock.run('join', second, Number(token) + 1, LEASE), -1, 'any token is accepted');
      await lock.release(first, token);
      assert.equal((await lock.holder())[0], second, 'the lock is free while a member still holds it');
      assert.deepEqual(await lock.release(second, token), ['released'], 'a member has lost a lock that it joined');
      assert.equal(await lock.call('EXISTS', 'lock'), 0, 'the lock remains after all members have left');
    },

    'a lock that was handed off waits for whoever joins it': async (lock) => {
      const [first, second] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(first);
      assert.equal(await lock.run('hand-off', first, token, LEASE), 1, "the owner can't hand its lock off");
      assert.equal((await lock.acquire(lock.member('c')))[1], `@handed/${token}`, 'somebody else gets it');
      assert.equal(await lock.run('join', second, token, LEASE), LEASE, 'nobody can join it');
      assert.equal((await lock.holder())[0], second, 'whoever has joined it is not its owner');
    },
  },
};
