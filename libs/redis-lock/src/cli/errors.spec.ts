import { expect, test } from '@jest/globals';
import { throwAsUncertain } from '../shared/uncertain.js';
import { notConnectedError, toUnavailable } from '../store/redis/errors/redis-errors.js';
import { awaitChange } from './errors.js';

const failing = async (reply: string): Promise<never> => Promise.reject(toUnavailable('order:7', new Error(reply)));

test.each(['NOREPLICAS Not enough good replicas', 'NOPERM No permissions'])(
  '%s is a refusal, unless an earlier step may have changed something',
  async (reply) => {
    await expect(awaitChange(failing(reply), '')).rejects.toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    await expect(awaitChange(failing(reply).catch(throwAsUncertain), '')).rejects.toThrow('The outcome is unknown');
  },
);

test('without a reply or a connection, the outcome is unknown', async () => {
  const lost = Promise.reject(notConnectedError('order:7', new Error('connect ETIMEDOUT')));
  await expect(awaitChange(lost, '')).rejects.toThrow('The outcome is unknown');
  await expect(awaitChange(failing('read ECONNRESET'), '')).rejects.toThrow('The outcome is unknown');
});
