import { expect, test } from '@jest/globals';
import { resolveListOptions } from './admin-options.js';

test('list rejects a pattern of more than 2,048 characters', () => {
  const match = '*a'.repeat(1_024);
  expect(resolveListOptions({ match }).match).toBe(match);
  expect(() => resolveListOptions({ match: `${match}*` })).toThrow(/at most 2048 characters/);
});
