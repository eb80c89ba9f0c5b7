import { expect, test } from '@jest/globals';
import { resolveListOptions } from './admin-options.js';

test('a pattern that is longer than any key needs is refused', () => {
  const match = '*a'.repeat(1_024);
  expect(resolveListOptions({ match }).match).toBe(match);
  expect(() => resolveListOptions({ match: `${match}*` })).toThrow(/at most 2048 characters/);
});
