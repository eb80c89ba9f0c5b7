import { describe, expect, test } from '@jest/globals';
import { MAX_DURATION_MS, parseDuration } from './duration.js';
import { lockSubject } from './invalid-option.js';
import { LockArgumentError } from './lock.errors.js';
import { withDetails } from '../../../../test/support/with-details.js';

describe('parseDuration', () => {
  const parse = (value: unknown, min = 0, infinite = false): number =>
    parseDuration(value, 'ttl', lockSubject('order'), { min, infinite });

  test.each([
    [0, 0],
    [1_500, 1_500],
    [0.2, 1],
    [1_000.4, 1_001],
    ['500ms', 500],
    ['10s', 10_000],
    ['1.5s', 1_500],
    ['2 minutes', 120_000],
    ['100', 100],
    [MAX_DURATION_MS, MAX_DURATION_MS],
    ['24d', 2_073_600_000],
  ])('parses %p as %p ms', (value, ms) => {
    expect(parse(value)).toBe(ms);
  });

  test.each([
    -1,
    NaN,
    Infinity,
    -Infinity,
    MAX_DURATION_MS + 1,
    '25d',
    '',
    ' ',
    'soon',
    's',
    'x'.repeat(200),
    null,
    true,
  ])('rejects %p', (value) => {
    expect(() => parse(value)).toThrow(LockArgumentError);
    expect(() => parse(value)).toThrow(withDetails(/Lock "order": option "ttl"/));
  });

  test('enforces the minimum', () => {
    expect(parse(1, 1)).toBe(1);
    expect(() => parse(0, 1)).toThrow('from 1 ms');
    expect(() => parse('0s', 1)).toThrow(LockArgumentError);
  });

  test('accepts Infinity only where the rule allows it', () => {
    expect(parse(Infinity, 0, true)).toBe(Infinity);
    expect(parse('Infinity', 0, true)).toBe(Infinity);
    expect(() => parse('Infinity')).toThrow(LockArgumentError);
    expect(() => parse(-Infinity, 0, true)).toThrow(LockArgumentError);
  });
});
