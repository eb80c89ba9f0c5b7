import { expect, test } from '@jest/globals';
import { checkServerVersion } from './version-check.js';

const trialFailsWith = async (error: Error): Promise<string | undefined> =>
  checkServerVersion('redis_version:4.0.0', {
    prefix: 'lock',
    slot: undefined,
    call: async () => Promise.reject(error),
  });

test('checkServerVersion trusts the reported version if the server rejects the trial script', async () => {
  const refusal = Object.assign(new Error('ERR unknown command'), { name: 'ReplyError' });
  expect(await trialFailsWith(refusal)).toBe('Redis 4.0.0 is too old: 6.2 or later is needed');
});

test('checkServerVersion rethrows the timeout if the trial script gets no reply', async () => {
  const timeout = new Error('no reply in time');
  await expect(trialFailsWith(timeout)).rejects.toBe(timeout);
});
