import { expect, test } from '@jest/globals';
import { laterBy, now } from '../../shared/clock.js';
import { notAnswered } from './command-timeout.js';
import { Retries } from './retries.js';

test('After a blocked event loop, a call is resent once, and a tick whose time is up is not', () => {
  const started = laterBy(-10_000, now());
  const error = notAnswered('order', 1_000);
  const call = new Retries(1_000, started);
  expect([call.pauseAfter(error), call.pauseAfter(error)]).toEqual([expect.any(Number), undefined]);
  expect(new Retries(1_000, started, 900).pauseAfter(error)).toBeUndefined();
});
