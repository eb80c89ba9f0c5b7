import { expect, test } from '@jest/globals';
import { laterBy, now } from '../../shared/clock.js';
import { commandTimeoutError } from './command-timeout.js';
import { RetryPolicy } from './retries.js';

test('After a blocked event loop, a call is retried once, but a tick past its deadline is not', () => {
  const started = laterBy(-10_000, now());
  const error = commandTimeoutError('order', 1_000);
  const call = new RetryPolicy(1_000, started);
  expect([call.nextDelayMs(error), call.nextDelayMs(error)]).toEqual([expect.any(Number), undefined]);
  expect(new RetryPolicy(1_000, started, 900).nextDelayMs(error)).toBeUndefined();
});
