import { describe, expect, test } from '@jest/globals';
import { withFakeTimers } from '../../support/no-time.js';
import { locksProperty } from './locks-property.js';
import { MemoryWorld } from './memory-world.js';
import { runs, timeoutOf, violation } from './runs.js';
import { plain, shared } from './steps.js';

describe('Random callers of the memory store', () => {
  test.each([
    ['plain locks', plain],
    ['semaphores and read/write locks', shared],
  ])(
    'never exceed the capacity of %s, never wait forever, and leave nothing behind',
    async (_, { everything }) => {
      expect(
        await withFakeTimers(async () =>
          violation(
            locksProperty(() => new MemoryWorld(), everything),
            runs(200),
          ),
        ),
      ).toBeUndefined();
    },
    timeoutOf(200),
  );
});
