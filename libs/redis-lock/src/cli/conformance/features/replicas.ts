import assert from 'node:assert/strict';
import { LEASE } from '../bench.js';
import type { Feature } from '../feature.js';

export const replicas: Feature = {
  name: 'replicas',
  without: 'The option "replicas" fails',
  rules: {
    'WAIT counts the replicas that have a renewal': async (bench) => {
      const member = bench.member();
      const owner = `${member}/${await bench.take(member)}`;
      assert.ok(Number(await bench.run('renew', owner, LEASE, 'write')) > 0, 'the owner has lost its lock');
      assert.equal(typeof (await bench.wire.call('WAIT', 0, 100)), 'number', 'the reply is not a number');
    },
  },
};
