import { afterEach, describe, expect, test } from '@jest/globals';
import { age, roughly, setLocale, span } from './format.js';

afterEach(() => setLocale('en'));

describe('format', () => {
  test.each([
    [-5, '0s'],
    [59_999, '59s'],
    [252_000, '4m 12s'],
    [240_000, '4m'],
    [3 * 3_600_000 + 5 * 60_000, '3h 5m'],
    [26 * 3_600_000, '1d 2h'],
  ])('an age of %d ms is %s', (ms, words) => {
    expect(age(ms)).toBe(words);
  });

  test.each([
    [12.4, '12ms'],
    [1_440, '1.4s'],
    [90_000, '1m 30s'],
  ])('a span of %d ms is %s', (ms, words) => {
    expect(span(ms)).toBe(words);
  });

  test('uses the language of the page', () => {
    expect(roughly(61_000)).toBe('1 minute');
    setLocale('zh-Hans');
    expect(roughly(252_000)).toBe('4分钟');
  });
});
