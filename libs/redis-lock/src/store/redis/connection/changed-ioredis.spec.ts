import { EventEmitter } from 'node:events';
import { Socket } from 'node:net';
import { describe, expect, jest, test } from '@jest/globals';
import type { Cluster, Redis } from 'ioredis';
import type { Notices } from '../../../shared/warnings.js';
import { SlotTable } from './slot-table.js';
import { createSocketGetter } from './redis-socket.js';

const warningAbout = (member: string): unknown[] => ['DEPENDENCY_CHANGED', expect.stringContaining(member)];

describe('Undocumented members of ioredis', () => {
  test.each([
    [new Socket(), []],
    [undefined, [warningAbout('Redis.stream')]],
    [{ write: () => true }, [warningAbout('Redis.stream')]],
  ])('Redis.stream is used only if it is a socket, and causes one warning otherwise (%#)', (stream, warnings) => {
    const warn = jest.fn<Notices['warn']>();
    const socket = createSocketGetter({ stream } as Redis, { warn });
    const found = warnings.length === 0 ? stream : undefined;
    expect([socket() === found, socket() === found, warn.mock.calls]).toEqual([true, true, warnings]);
  });

  test.each([
    { slots: [['a:1']], event: 'refresh', changes: 2, warnings: [] },
    { slots: [], event: 'refresh', changes: 2, warnings: [] },
    { slots: undefined, event: 'refresh', changes: 2, warnings: [warningAbout('Cluster.slots')] },
    { slots: [[{ host: 'a' }]], event: 'refresh', changes: 2, warnings: [warningAbout('Cluster.slots')] },
    { slots: [['a:1']], event: 'renamed', changes: 2, warnings: [warningAbout('"refresh"')] },
  ])(
    'the slot table reports changes, and warns if it must, for slots $slots and the event $event',
    ({ slots, event, changes, warnings }) => {
      const [warn, onChange] = [jest.fn<Notices['warn']>(), jest.fn()];
      const cluster = new EventEmitter();
      const refreshSlotsCache = (callback: () => void): void => {
        cluster.emit(event);
        callback();
      };
      const table = new SlotTable(Object.assign(cluster, { slots, refreshSlotsCache }) as Cluster, { warn }, onChange);
      table.refresh();
      table.refresh();
      expect([onChange.mock.calls.length, warn.mock.calls]).toEqual([changes, warnings]);
    },
  );
});
