import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { hasJson } from '../../../../test/support/assertions/property.js';
import { boundedJson, TOO_LARGE } from './bounded-json.js';

const ignore = (): void => {};

test('accepts JSON that is exactly as large as the limit', async () => {
  const values = fc.anything({ withDate: true, withMap: true, withTypedArray: true, stringUnit: 'binary' });
  await fc.assert(
    fc.property(values.filter(hasJson), (value) => {
      const json = JSON.stringify([value]);
      expect(boundedJson([value], Buffer.byteLength(json), ignore)).toBe(json);
      expect(boundedJson([value], Buffer.byteLength(json) - 1, ignore)).toBe(TOO_LARGE);
    }),
    { seed: 1, numRuns: 300, examples: [[{ omitted: undefined, bytes: Buffer.from('ab') }]] },
  );
});

test('stops at the limit', () => {
  const visit = jest.fn();
  const rows = Array.from({ length: 900 }, () => 'x'.repeat(100));
  expect(boundedJson({ rows }, 1_000, visit)).toBe(TOO_LARGE);
  expect(visit.mock.calls.length).toBeLessThan(15);
});

test('does not turn a Buffer beyond the limit into an array', () => {
  const toJSON = jest.fn();
  const file = Object.assign(Buffer.alloc(1_001), { toJSON });
  for (const value of [file, [file], { a: { file } }]) expect(boundedJson(value, 1_000, ignore)).toBe(TOO_LARGE);
  expect(toJSON).not.toHaveBeenCalled();
});

test('counts nothing for the fields that JSON leaves out', () => {
  const row = { unset: undefined, hidden: { toJSON: () => undefined }, method: ignore };
  const json = JSON.stringify(Array(100).fill({}));
  expect(boundedJson(Array(100).fill(row), json.length, ignore)).toBe(json);
});
