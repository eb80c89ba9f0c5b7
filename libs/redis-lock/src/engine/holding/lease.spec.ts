import { expect, test } from '@jest/globals';
import { Lease } from './hold.js';

test('A lease expires as usual if the wall clock is set back during a command, and forward later', () => {
  const sentAt = { monotonic: 0, wall: 10_000 };
  const repliedAt = { monotonic: 10, wall: 5_000 };
  const lease = Lease.ofReply('order', 'm#1', sentAt, { token: 1, remainingMs: 1_000 }, repliedAt);
  expect(lease.remainingAt({ monotonic: 20, wall: 5_010 })).toBe(968);
  expect(lease.remainingAt({ monotonic: 20, wall: 9_000 })).toBe(0);
});

test('A lease that the thread finds gone has ended, unless its own result may have released it', () => {
  const at = (ms: number) => ({ monotonic: ms, wall: ms });
  const lease = Lease.ofReply('order', 'm#1', at(0), { token: 1, remainingMs: 1_000 }, at(0));
  lease.threadLease = { isGone: true, until: undefined, set: () => undefined, end: () => undefined };
  expect(lease.remainingAt(at(600))).toBe(0);
  lease.finish = { state: 'uncertain', sentAt: at(20_000) };
  expect([23_000, 31_000].map((ms) => lease.remainingAt(at(ms)))).toEqual([8_000, 0]);
});
