import { expect, test } from '@jest/globals';
import { parseHistory } from './task-record.js';

test('In a store without records, neither a failed nor an unfinished run counts as the last success', () => {
  const runs = [
    { at: 3_000, failed: false },
    { at: 2_000, ms: 5, failed: true },
    { at: 1_000, ms: 5, failed: false },
  ];
  expect(parseHistory(JSON.stringify(runs))).toMatchObject({ runs, lastSuccess: 1_005 });
});
