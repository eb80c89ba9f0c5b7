import { describe, expect, test } from '@jest/globals';
import type { Holder, LockRow } from '../../src/dashboard/frames.js';
import { findLongWaits, hasLongWaits } from './long-waits.js';

const NOW = 1_000_000;

const heldFor = (ms: number): Holder => ({
  member: 'web-1-411-ab12#1',
  host: 'web-1',
  pid: 411,
  since: NOW - ms,
  mode: 'lock',
  token: 1,
  until: NOW + 30_000,
  lease: 30_000,
  permits: 1,
  confirmed: true,
});

const lock = (key: string, heldMs: number, waiting: number, waitedMs = 0): LockRow => ({
  key,
  template: key,
  kind: 'lock',
  holders: [heldFor(heldMs)],
  held: 1,
  waiting,
  waitingProcesses: [],
  waitingSince: NOW - waitedMs,
  handedOff: false,
});

describe('Long waits', () => {
  test.each([
    ['a long job that nobody waits for', lock('a', 600_000, 0), false],
    ['many callers behind short work', lock('a', 50, 200, 900), false],
    ['one caller behind work of 20 s', lock('a', 20_000, 1, 4_000), false],
    ['one caller that has waited for minutes', lock('a', 120_000, 1, 110_000), true],
    ['a stuck holder whose callers give up after 5 s, while others come', lock('a', 240_000, 50, 4_900), true],
    ['a lock that changes hands, but not often enough', lock('a', 300, 50, 20_000), true],
  ])('are detected correctly for %s', (_, row, expected) => {
    expect(hasLongWaits(row, NOW)).toBe(expected);
  });

  test('are sorted by how much time each lock costs its callers', () => {
    const rows = [lock('nightly', 600_000, 1, 300_000), lock('fine', 10, 3, 5), lock('stuck', 240_000, 50, 4_000)];
    expect(findLongWaits(rows, NOW).map(({ key }) => key)).toEqual(['stuck', 'nightly']);
  });
});
