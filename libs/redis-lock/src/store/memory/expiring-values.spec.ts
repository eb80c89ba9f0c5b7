import { afterEach, expect, jest, test } from '@jest/globals';
import { ExpiringValues } from './expiring-values.js';

const DAY = 86_400_000;

afterEach(() => void jest.useRealTimers());

test('ExpiringValues keeps a value for longer than the longest timer, and still expires it', () => {
  jest.useFakeTimers();
  const values = new ExpiringValues<string>();
  values.set('key', 'value', 60 * DAY);
  jest.advanceTimersByTime(59 * DAY);
  expect(values.get('key')).toBe('value');
  jest.advanceTimersByTime(2 * DAY);
  expect([values.get('key'), jest.getTimerCount()]).toEqual([undefined, 0]);
});
