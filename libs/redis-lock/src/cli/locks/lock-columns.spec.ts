import { expect, test } from '@jest/globals';
import { LOCK_COLUMNS } from './lock-columns.js';

test.each([
  ['with two holders', '5s', { holders: [{ remainingMs: 2_000 }, { remainingMs: 5_000 }] }],
  ['in its cooldown', '3s', { restMs: 3_000 }],
  ['that is handed off', '', { handedOff: true }],
  ['that has only waiters', '', { waiting: 1 }],
])('The LEASE column of a lock %s shows %j', (_, text, lock) => {
  expect(LOCK_COLUMNS.find(({ head }) => head === 'LEASE')?.text({ holders: [], ...lock } as never)).toBe(text);
});
