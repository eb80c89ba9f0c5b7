import { expect, jest, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { authenticate } from './authenticate.js';

test('authenticate disconnects the old socket only once while the source keeps failing', async () => {
  const disconnect = jest.fn();
  const connector = { connect: async (): Promise<string> => 'socket', disconnect };
  let isDown = false;
  authenticate({ connector } as unknown as Redis, async () => (isDown ? Promise.reject(new Error('down')) : undefined));
  expect(await connector.connect()).toBe('socket');
  isDown = true;
  for (let round = 0; round < 3; round++) await expect(connector.connect()).rejects.toThrow('down');
  expect(disconnect).toHaveBeenCalledTimes(1);
});
