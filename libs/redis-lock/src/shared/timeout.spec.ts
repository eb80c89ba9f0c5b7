import { mock } from 'node:test';
import { afterEach, expect, jest, test } from '@jest/globals';
import { time } from './time.js';
import { setTimeoutAfterIo } from './timeout.js';

afterEach(() => {
  mock.timers.reset();
  jest.restoreAllMocks();
});

test('setTimeoutAfterIo calls back once if a tick of node:test ends exactly at its timer', () => {
  mock.timers.enable();
  // Node mocks this module, but not the globals of Jest's sandbox.
  const timers = process.getBuiltinModule('node:timers');
  for (const name of ['setTimeout', 'clearTimeout', 'setImmediate'] as const) {
    jest.spyOn(time as Record<typeof name, object>, name, 'get').mockReturnValue(timers[name]);
  }
  let calls = 0;
  setTimeoutAfterIo(() => expect(++calls).toBe(1), 1_000);
  mock.timers.tick(1_000);
  expect(calls).toBe(1);
});
