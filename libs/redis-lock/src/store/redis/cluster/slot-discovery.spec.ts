import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { SlotDiscovery } from './slot-discovery.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

/** Asks in vain until `reply`. */
class FakeCluster extends EventEmitter {
  options = {};
  status = 'reconnecting';
  slots: string[][] = [];
  nodes = () => [];
  refreshSlotsCache = () => {};
  disconnect = () => (this.status = 'end');
  reply(...masters: string[]) {
    this.slots = masters.map((master) => [master]);
    this.emit('refresh');
  }
}

function discoverFor(ms: number, isMasterDown = true) {
  const clusters: FakeCluster[] = [];
  const duplicate = () => (clusters[clusters.length] = new FakeCluster());
  const source = { isCluster: true, options: {}, duplicate, defineCommand() {} };
  const events = { onSlots: jest.fn(), onFailure: jest.fn() };
  const discovery = new SlotDiscovery({ source, commandTimeoutMs: 1, isMasterDown: () => isMasterDown, ...events });
  discovery.refresh();
  jest.advanceTimersByTime(ms);
  discovery.refresh();
  return { discovery, clusters, ...events, open: () => clusters.map(({ status }) => status !== 'end') };
}

test.each([
  [4_000, true, 1],
  [4_001, true, 2],
  [60_000, true, 2],
  [60_000, false, 1],
])('after %d ms without the slots (a master is down: %s), has %d Clusters', (ms, isMasterDown, count) => {
  expect(discoverFor(ms, isMasterDown).clusters).toHaveLength(count);
});

test.each([0, 1])('keeps Cluster %d if it replies first, and gives it time again', (winner) => {
  const { discovery, clusters, open } = discoverFor(5_000);
  clusters[winner]!.reply('first:1');
  clusters[1 - winner]!.reply('late:1');
  discovery.refresh();
  expect([discovery.slots, open()]).toEqual([[['first:1']], [winner === 0, winner === 1]]);
});

test('ignores a given node that fails or has no slots', () => {
  const { clusters, onSlots, onFailure, open } = discoverFor(5_000);
  clusters[1]!.reply();
  clusters[1]!.emit('error', new Error('Failed to refresh slots cache.'));
  expect([onSlots.mock.calls, onFailure.mock.calls, open()]).toEqual([[], [], [true, true]]);
});

test('closes both Clusters, and ignores a late reply', async () => {
  const { discovery, clusters, onSlots, open } = discoverFor(5_000);
  await discovery.close();
  clusters[0]!.reply('late:1');
  expect([onSlots.mock.calls, open(), jest.getTimerCount()]).toEqual([[], [false, false], 0]);
});
