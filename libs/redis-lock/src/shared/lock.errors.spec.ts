import { describe, expect, test } from '@jest/globals';
import {
  LockAbortedError,
  LockBusyError,
  LockLostError,
  LockShutdownError,
  LockTimeoutError,
  LockUnavailableError,
  isBusyOrTimeout,
  LockArgumentError,
  type LockLossReason,
} from './lock.errors.js';
import type { LockHolder } from './holder-messages.js';

const holder: LockHolder = { holder: 'web1-214-c7dd#1', heldSince: Date.UTC(2026, 11, 9, 3), remainingMs: 28_993.4 };

/**
 * People read these messages at 3 a.m. They must say what happened, to which key, who holds it, since when, and what to
 * do.
 */
describe('The full text of an error', () => {
  test('describes a busy lock', () => {
    expect(new LockBusyError('order:7', undefined, holder).details).toBe(
      'Lock "order:7" is busy: web1-214-c7dd#1 has held it since 2026-12-09T03:00:00.000Z, with 28993 ms of its ' +
        'lease left. Try again later, or set "wait" to queue for it.',
    );
  });

  test.each([
    [undefined, ''],
    [{ ...holder, heldSince: undefined }, 'web1-214-c7dd#1 holds it, with 28993 ms of its lease left; '],
  ])('describes a lock with too many waiters, held by %j', (by, who) => {
    const { details } = new LockBusyError('order:7', '3 callers wait for it', by, 'Raise "maxWaiters".');
    expect(details).toBe(`Lock "order:7" is busy: ${who}3 callers wait for it. Raise "maxWaiters".`);
  });

  test('describes a lock in its cooldown', () => {
    const cooldown = { holder: 'minHold', heldSince: undefined, remainingMs: 4_999 };
    const why = ': it is in its "minHold" cooldown for another 4999 ms';
    expect(new LockBusyError('order:7', undefined, cooldown).details).toContain(`is busy${why}. Try`);
    expect(new LockTimeoutError('order:7', 50, cooldown, 1).details).toContain(
      `within 50 ms${why}; 1 caller is waiting for it.`,
    );
  });

  test('describes a lock that was not acquired in time', () => {
    expect(new LockTimeoutError('order:7', 2_001.6, holder, 3).details).toBe(
      'Lock "order:7" was not acquired within 2002 ms: web1-214-c7dd#1 has held it since ' +
        '2026-12-09T03:00:00.000Z, with 28993 ms of its lease left; 3 callers are waiting for it. Raise "wait", ' +
        'shorten the work under the lock, or make the key narrower.',
    );
  });

  test.each([
    [['a'], undefined, `"a". Take both at once with run(['a', "it's"], …): `],
    [['a', 'b'], undefined, `"a" and "b". Take all at once with run(['a', 'b', "it's"], …): `],
    [['a', 'b', 'c', 'd', 'e'], undefined, '"a" and "b" and "c" and 2 more. Take all at once with run([…], …): '],
    [['a'], ['a', 'c', "it's"], `"a". Take all at once with run(['a', 'c', "it's"], …): `],
    [['a'], [], '"a". Always take them in the same order (an array takes its keys in sorted order): '],
  ])('describes a timeout of a caller that holds %j, and could take %j at once', (holding, together, says) => {
    const error = new LockTimeoutError("it's", 2_000, undefined, 1, holding, together);
    expect(error.holding).toEqual(holding);
    expect(error.details).toBe(
      `Lock "it's" was not acquired within 2000 ms; 1 caller is waiting for it. This caller was waiting while ` +
        `holding ${says}two callers that take them in opposite order deadlock. Or raise "wait", shorten the work ` +
        'under the lock, or make the key narrower.',
    );
  });

  test.each<[LockLossReason, string]>([
    ['expired', 'raise "ttl"'],
    ['taken', 'Check for a failover'],
    ['maxHold', 'raise "maxHold"'],
    ['shutdown', 'raise "shutdown.drain"'],
  ])('describes a lost lock (%s)', (reason, remedy) => {
    const { details } = new LockLostError('order:7', reason, 1_796_790_650_993_662);
    for (const part of [
      'Lock "order:7" (fencing token 1796790650993662) was lost: ',
      'check what was written',
      remedy,
    ]) {
      expect(details).toContain(part);
    }
  });

  test.each([
    [true, 'then retry.'],
    [false, 'Retrying will not help until this is fixed.'],
  ])('describes an unavailable store (retryable: %s)', (retryable, remedy) => {
    const { details } = new LockUnavailableError('order:7', 'Redis is unreachable (ECONNREFUSED)', { retryable });
    expect(details.startsWith('Lock "order:7": Redis is unreachable (ECONNREFUSED). ')).toBe(true);
    expect(details.endsWith(remedy)).toBe(true);
  });

  test.each([
    [new Error('The client closed the connection.'), 'The client closed the connection.'],
    ['enough', 'enough'],
    [undefined, 'undefined'],
  ])('describes an aborted wait (%s)', (reason, why) => {
    const { details } = new LockAbortedError('order:7', reason);
    expect(details).toBe(`Waiting for lock "order:7" was aborted by the caller's signal: ${why}`);
  });

  test('describes a shutdown', () => {
    expect(new LockShutdownError('order:7').details).toMatch(
      /^Lock "order:7" was refused: .* Retry on another node\.$/,
    );
  });
});

test('isBusyOrTimeout is true only for LockBusyError and LockTimeoutError', () => {
  expect(isBusyOrTimeout(new LockBusyError('k', 'held', undefined))).toBe(true);
  expect(isBusyOrTimeout(new LockTimeoutError('k', 1, undefined, 1))).toBe(true);
  expect(isBusyOrTimeout(new LockLostError('k', 'taken', 1))).toBe(false);
  expect(isBusyOrTimeout(new LockArgumentError('no', 'k'))).toBe(false);
  expect(isBusyOrTimeout(new Error('no'))).toBe(false);
  expect(isBusyOrTimeout(undefined)).toBe(false);
});
