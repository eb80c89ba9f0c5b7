import { expect, jest, test } from '@jest/globals';
import { Warnings } from '../../shared/warnings.js';
import type { LockScope } from './lock-scope.js';
import { OverlapWarnings } from './overlap-warnings.js';

test('Unnamed nested calls log warnings for at most 200 different keys', () => {
  const warn = jest.fn();
  const warnings = new OverlapWarnings(new Warnings({ warn }));
  for (let id = 0; id < 500; id++) {
    const key = { text: `user-${id}`, template: `user-${id}` };
    warnings.check({ parent: { isOutlived: true }, hold: { key } } as unknown as LockScope);
  }
  expect(warn).toHaveBeenCalledTimes(200);
});
