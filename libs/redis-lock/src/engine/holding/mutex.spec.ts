import { describe, expect, test } from '@jest/globals';
import { Deadlines } from '../../shared/deadlines.js';
import { DEFAULT_SETTINGS } from '../../client/options/lock-settings.js';
import { Mutex } from './mutex.js';
import { LockAbortedError } from '../../shared/lock.errors.js';
import { LockRequest } from '../waiting/request.js';

describe('Mutex', () => {
  const key = { text: 'order', template: 'order' };
  const patience = (): LockRequest => new LockRequest(key, { ...DEFAULT_SETTINGS, waitMs: Infinity }, new Deadlines());
  const late = (): LockAbortedError => new LockAbortedError('order', undefined);

  /** Lets all pending promises settle. */
  const settled = async (): Promise<unknown> => new Promise((resolve) => setImmediate(resolve));

  test('lets one in at a time, in the order of arrival', async () => {
    const gate = new Mutex();
    const order: number[] = [];
    const callers = [1, 2, 3].map(async (n) => gate.enter(patience(), late).then(() => order.push(n)));
    await settled();
    expect(order).toEqual([1]);
    expect(gate).toMatchObject({ busy: true, waiting: 2 });

    gate.leave();
    await settled();
    expect(order).toEqual([1, 2]);
    gate.leave();
    await Promise.all(callers);
    expect(order).toEqual([1, 2, 3]);
    gate.leave();
    expect(gate).toMatchObject({ busy: false, waiting: 0 });
  });

  test('who gives up is out of the queue, and the next one keeps its place', async () => {
    const gate = new Mutex();
    await gate.enter(patience(), late);
    const impatient = patience();
    const givesUp = gate.enter(impatient, late);
    const next = gate.enter(patience(), late);
    impatient.stop(new LockAbortedError('order', undefined));
    await expect(givesUp).rejects.toBeInstanceOf(LockAbortedError);
    expect(gate.waiterCount).toBe(1);
    gate.leave();
    await next;
    expect(gate).toMatchObject({ busy: true, waiting: 0 });
  });

  test('who gives up in the moment of its turn passes it on', async () => {
    const gate = new Mutex();
    await gate.enter(patience(), late);
    const impatient = patience();
    const givesUp = gate.enter(impatient, late);
    const next = gate.enter(patience(), late);
    impatient.stop(new LockAbortedError('order', undefined));
    gate.leave();
    await expect(givesUp).rejects.toBeInstanceOf(LockAbortedError);
    await next;
    gate.leave();
    expect(gate).toMatchObject({ busy: false, waiting: 0 });
  });

  test('who has no patience left does not get in', async () => {
    const gate = new Mutex();
    const impatient = patience();
    impatient.stop(new LockAbortedError('order', undefined));
    await expect(gate.enter(impatient, late)).rejects.toBeInstanceOf(LockAbortedError);
    expect(gate.isLocked).toBe(false);
  });
});
