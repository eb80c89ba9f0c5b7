import { expect, jest, test } from '@jest/globals';
import { asyncContext, checkAsyncContext } from './async-context.js';

test('logs no warning on this version of Node', () => {
  const warn = jest.fn();
  checkAsyncContext({ warn });
  expect(warn.mock.calls).toEqual([]);
});

test('logs a warning if Node has renamed the key of its contexts', () => {
  const warn = jest.fn();
  const key: unknown = Reflect.get(asyncContext, 'kResourceStore');
  Reflect.deleteProperty(asyncContext, 'kResourceStore');
  checkAsyncContext({ warn });
  if (key) Reflect.set(asyncContext, 'kResourceStore', key);
  const warning = ['DEPENDENCY_CHANGED', expect.stringContaining('kResourceStore')];
  // From Node 24 on, there is neither such a key nor a need for it.
  expect(warn.mock.calls).toEqual(key ? [warning] : []);
});
