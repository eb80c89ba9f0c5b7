import { expect, test } from '@jest/globals';
import { ServerGroup, type ServerGroupOptions } from './server-group.js';

test('The wait for a majority ends even if a server has dropped out again meanwhile', async () => {
  const group = Object.assign(new ServerGroup({ sources: [] } as unknown as ServerGroupOptions), {
    majority: 2,
    all: [
      { isReady: false, untilReady: async () => undefined },
      { isReady: true, untilReady: async () => undefined },
      { isReady: false, untilReady: async () => Promise.reject(new Error('away')) },
    ],
  });
  await expect(group.untilReady('order', 1_000)).resolves.toBeUndefined();
});
