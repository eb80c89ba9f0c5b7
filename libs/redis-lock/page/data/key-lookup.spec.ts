import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { LockRow } from '../../src/dashboard/frames.js';
import { KeyLookup } from './key-lookup.js';

describe('A look-up', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  const ROW = { key: 'order:7' } as LockRow;

  function start() {
    const find = jest.fn(async (key: string) => (key === ROW.key ? ROW : null));
    return { find, lookup: new KeyLookup(find) };
  }

  test('reads a new key at once, and the same one every 3 s', async () => {
    const { find, lookup } = start();
    await lookup.update('order');
    expect([lookup.get('order'), lookup.get('order:7')]).toEqual([null, undefined]);
    for (let second = 0; second < 4; second++) {
      await lookup.update('order:7');
      jest.advanceTimersByTime(1_000);
    }
    expect([lookup.get('order:7'), find.mock.calls.length]).toEqual([ROW, 3]);
  });

  test('sends one request at a time', async () => {
    const { find, lookup } = start();
    await Promise.all([lookup.update('order'), lookup.update('order:7')]);
    expect(find).toHaveBeenCalledTimes(1);
  });

  test.each(['order:7', undefined])('forgets a lock that it fails to read, or no longer reads (%s)', async (key) => {
    const { find, lookup } = start();
    await lookup.update('order:7');
    find.mockRejectedValue(new Error('HTTP 503'));
    jest.advanceTimersByTime(3_000);
    await lookup.update(key);
    expect(lookup.get('order:7')).toBeUndefined();
  });
});
