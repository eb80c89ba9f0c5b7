import { expect, jest, test } from '@jest/globals';
import { Warnings } from '../../shared/warnings.js';
import type { LockScope } from './lock-scope.js';
import { OverlapWarnings } from './overlap-warnings.js';

test('calls without a name warn for 200 different keys at most', () => {
  const warn = jest.fn();
  const warnings = new OverlapWarnings(new Warnings({ warn }));
  for (let id = 0; id < 500; id++) {
    const key = { text: `user-${id}`, template: `user-${id}` };
    warnings.check({ through: { isOutlived: true }, hold: { key } } as unknown as LockScope);
  }
  expect(warn).toHaveBeenCalledTimes(200);
});
