import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { Backlog } from './backlog.js';

let backlog: Backlog;

beforeEach(() => {
  jest.useFakeTimers();
  backlog = new Backlog(1_000);
  backlog.onSent(1_000);
});
afterEach(() => void jest.useRealTimers());

function replyInOnePeriod(calls: number): void {
  backlog.onReplied(calls);
  jest.advanceTimersByTime(1_000);
}

function fallBehind(): void {
  backlog.onSent(900);
  replyInOnePeriod(800);
  replyInOnePeriod(800);
}

/** Sends as many calls as are admitted, up to 5,000 in flight. */
function fill(): number {
  while (backlog.size < 5_000 && backlog.admits()) backlog.onSent(1);
  return backlog.size;
}

test.each([
  ['replies in time', 1_000],
  ['is silent', 0],
  ['stalls once', 10],
])('sets no limit for a server that %s', (_, replied) => {
  replyInOnePeriod(replied);
  expect(fill()).toBe(5_000);
});

test('limits a slow server to half the calls it replies to in time, and raises the limit while it keeps up', () => {
  fallBehind();
  expect(fill()).toBe(400);
  replyInOnePeriod(400);
  expect(fill()).toBe(500);
});

test('removes the limit and its timer once no call is rejected', () => {
  fallBehind();
  replyInOnePeriod(300);
  expect(jest.getTimerCount()).toBe(0);
  expect(fill()).toBe(5_000);
});

test.each([
  ['no limit while replies are less than two periods late', true, 60, 5_000],
  ['a limit for Redlock even if replies are less than two periods late', false, 60, 100],
  ['a limit once replies are more than two periods late', true, 40, 100],
])('with few calls in flight, sets %s', (_, usesLateReplies, replied, inFlight) => {
  backlog = new Backlog(1_000, usesLateReplies);
  backlog.onSent(100);
  for (let period = 0; period < 4; period++) {
    backlog.onSent(replied);
    replyInOnePeriod(replied);
  }
  expect(fill()).toBe(inFlight);
});

test('removes the limit when the connection ends', () => {
  fallBehind();
  backlog.reset();
  expect(jest.getTimerCount()).toBe(0);
  expect(fill()).toBe(5_000);
});
