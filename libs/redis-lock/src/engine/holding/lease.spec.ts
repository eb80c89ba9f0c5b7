import { expect, test } from '@jest/globals';
import { Lease } from './hold.js';

test('A lease expires as usual if the wall clock is set back during a command, and forward later', () => {
  const sentAt = { monotonic: 0, wall: 10_000 };
  const repliedAt = { monotonic: 10, wall: 5_000 };
  const lease = Lease.ofReply('order', 'm#1', sentAt, { token: 1, remainingMs: 1_000 }, repliedAt);
  expect(lease.remainingAt({ monotonic: 20, wall: 5_010 })).toBe(968);
  expect(lease.remainingAt({ monotonic: 20, wall: 9_000 })).toBe(0);
});
