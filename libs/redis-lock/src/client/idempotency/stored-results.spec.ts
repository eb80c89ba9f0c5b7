import { expect, test } from '@jest/globals';
import { createLockClient } from '../../create-lock-client.js';
import { CheckedJson } from './stored-results.js';

test('a result that has been checked already is stored as it is', async () => {
  await using locks = createLockClient({ store: 'memory' });
  await locks.idempotent('a', () => new CheckedJson('{"id":7}'), { maxBytes: 1 });
  expect(await locks.idempotent('a', () => ({ id: 8 }))).toEqual({ id: 7 });
});
