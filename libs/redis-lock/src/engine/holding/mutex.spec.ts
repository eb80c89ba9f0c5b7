import { describe, expect, test } from '@jest/globals';
import { Deadlines } from '../../shared/deadlines.js';
import { DEFAULT_SETTINGS } from '../../client/options/lock-settings.js';
import { Mutex } from './mutex.js';
import { LockAbortedError } from '../../shared/lock.errors.js';
import { LockRequest } from '../waiting/request.js';

describe('Mutex', () => {
  const key = { text: 'order', template: 'order' };
  const newRequest = (): LockRequest =>
    new LockRequest(key, { ...DEFAULT_SETTINGS, waitMs: Infinity }, new Deadlines());
  const timeoutError = (): LockAbortedError => new LockAbortedError('order', undefined);

  /** Lets all pending promises settle. */
  const settled = async (): Promise<unknown> => new Promise((resolve) => setImmediate(resolve));

  test('admits one caller at a time, in order of arrival', async () => {
    const gate = new Mutex();
    const order: number[] = [];
    const callers = [1, 2, 3].map(async (n) => gate.enter(newRequest(), timeoutError).then(() => order.push(n)));
    await settled();
    expect(order).toEqual([1]);
    expect(gate).toMatchObject({ isLocked: true, waiterCount: 2 });

    gate.leave();
    await settled();
    expect(order).toEqual([1, 2]);
    gate.leave();
    await Promise.all(callers);
    expect(order).toEqual([1, 2, 3]);
    gate.leave();
    expect(gate).toMatchObject({ isLocked: false, waiterCount: 0 });
  });

  test('removes a waiter that gives up, and keeps the place of the next one', async () => {
    const gate = new Mutex();
    await gate.enter(newRequest(), timeoutError);
    const aborted = newRequest();
    const givesUp = gate.enter(aborted, timeoutError);
    const next = gate.enter(newRequest(), timeoutError);
    aborted.stop(new LockAbortedError('order', undefined));
    await expect(givesUp).rejects.toBeInstanceOf(LockAbortedError);
    expect(gate.waiterCount).toBe(1);
    gate.leave();
    await next;
    expect(gate).toMatchObject({ isLocked: true, waiterCount: 0 });
  });

  test('passes the turn on if a waiter gives up just as its turn comes', async () => {
    const gate = new Mutex();
    await gate.enter(newRequest(), timeoutError);
    const aborted = newRequest();
    const givesUp = gate.enter(aborted, timeoutError);
    const next = gate.enter(newRequest(), timeoutError);
    aborted.stop(new LockAbortedError('order', undefined));
    gate.leave();
    await expect(givesUp).rejects.toBeInstanceOf(LockAbortedError);
    await next;
    gate.leave();
    expect(gate).toMatchObject({ isLocked: false, waiterCount: 0 });
  });

  test('rejects a waiter that has already given up', async () => {
    const gate = new Mutex();
    const aborted = newRequest();
    aborted.stop(new LockAbortedError('order', undefined));
    await expect(gate.enter(aborted, timeoutError)).rejects.toBeInstanceOf(LockAbortedError);
    expect(gate.isLocked).toBe(false);
  });
});
