import { expect, test } from '@jest/globals';
import { ClusterConnection } from './cluster-connection.js';

test("a command that has waited for a failed master goes to the slot's new one", async () => {
  const promoted = { isReady: true };
  let master = { isReady: false };
  const cluster: ClusterConnection = Object.assign(Object.create(ClusterConnection.prototype), {
    options: { commandTimeoutMs: 1_000 },
    serverFor: () => master,
    untilReady: async () => void (master = promoted),
  });
  expect(await cluster.route('a', 'lock:{a}', async (node) => node)).toBe(promoted);
});
