import { describe, expect, test } from '@jest/globals';
import { MAX_DURATION_MS, parseDuration } from './duration.js';
import { lockSubject } from './invalid-option.js';
import { LockArgumentError } from './lock.errors.js';
import { withDetails } from '../../../../test/support/assertions/with-details.js';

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

  test.each([
    ['PT0S', 0],
    ['PT90M', 5_400_000],
    ['P1W2DT3H4M5.006S', 788_645_006],
    ['PT0.001000001S', 2],
  ])('parses the Temporal.Duration %s as %p ms', (text, ms) => {
    expect(parse(Temporal.Duration.from(text))).toBe(ms);
  });

  test.each(['P1M', 'P1Y', '-PT1S', 'P25D'])('rejects the Temporal.Duration %s, and shows it', (text) => {
    const details = `not in months or years (got Temporal.Duration ${text})`;
    expect(() => parse(Temporal.Duration.from(text))).toThrow(withDetails(details));
  });

  test('rejects another type of Temporal', () => {
    expect(() => parse(Temporal.PlainTime.from('00:30'))).toThrow('such as a Temporal.Duration');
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
