import { expect, jest, test } from '@jest/globals';
import { createLockClient } from '../../create-lock-client.js';
import { markAsChecked } from './stored-results.js';

test('a result that has been checked already is read only once', async () => {
  await using locks = createLockClient({ store: 'memory' });
  const get = jest.fn(() => 7);
  const result = markAsChecked(Object.defineProperty({}, 'id', { get, enumerable: true }));
  await locks.idempotent('a', () => result, { maxBytes: 1 });
  expect(get).toHaveBeenCalledTimes(1);
  expect(await locks.idempotent('a', () => ({ id: 8 }))).toEqual({ id: 7 });
});
