import { expect, test } from '@jest/globals';
import { waitFor } from './wait-for.js';

// Tests use it as an assertion, and would pass if it gave up silently.
test('waitFor rejects with a description of what it waited for', async () => {
  await expect(waitFor(() => false, { timeoutMs: 20, what: 'the end of time' })).rejects.toThrow(
    'Still not so after 20 ms: the end of time',
  );
});
