import { expect, jest, test } from '@jest/globals';

test("endOfTurn waits for the end of the turn, also if a test has mocked the timers' module", async () => {
  jest.unstable_mockModule('node:timers/promises', () => ({ setTimeout: jest.fn() }));
  jest.resetModules();
  const { time } = await import('./time.js');
  const steps: string[] = [];
  setImmediate(() => steps.push('an earlier immediate'));
  await time.endOfTurn();
  expect([jest.isMockFunction(time.pause), steps]).toEqual([true, ['an earlier immediate']]);
});
