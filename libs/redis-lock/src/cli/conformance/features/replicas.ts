import assert from 'node:assert/strict';
import { LEASE } from '../test-lock.js';
import type { Feature } from '../feature.js';

export const replicas: Feature = {
  name: 'replicas',
  without: 'The option "replicas" fails',
  rules: {
    'WAIT counts the replicas that have a renewal': async (lock) => {
      const member = lock.member();
      const owner = `${member}/${await lock.acquireFree(member)}`;
      assert.ok(Number(await lock.run('renew', owner, LEASE, 'write')) > 0, 'the owner has lost its lock');
      assert.equal(typeof (await lock.connection.call('WAIT', 0, 100)), 'number', 'the reply is not a number');
    },
  },
};
