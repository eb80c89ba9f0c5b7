import { expect, test } from '@jest/globals';
import { checkServerVersion } from './version-check.js';

const trialFailsWith = async (error: Error): Promise<string | undefined> =>
  checkServerVersion('redis_version:4.0.0', {
    prefix: 'lock',
    slot: undefined,
    call: async () => Promise.reject(error),
  });

test('a server that refuses the trial is as old as it says', async () => {
  const refusal = Object.assign(new Error('ERR unknown command'), { name: 'ReplyError' });
  expect(await trialFailsWith(refusal)).toBe('Redis 4.0.0 is too old: 6.2 or later is needed');
});

test('a trial without a reply fails the connection, and gives no verdict', async () => {
  const timeout = new Error('no reply in time');
  await expect(trialFailsWith(timeout)).rejects.toBe(timeout);
});
