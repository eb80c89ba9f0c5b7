import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { Pauses } from '../../scripts/demo/pauses.ts';

const PAUSED = 'Sales have paused: no user has got a voucher for 2 s';

describe("The demo's burst", () => {
  let told: [ms: number, message: string][];
  let pauses: Pauses;

  beforeEach(() => {
    jest.useFakeTimers({ now: 0 });
    told = [];
    pauses = new Pauses((message) => told.push([Date.now(), message]));
  });

  afterEach(() => void jest.useRealTimers());

  function orderAfter(...gapsMs: number[]): void {
    for (const ms of gapsMs) {
      jest.advanceTimersByTime(ms);
      pauses.onOrder();
    }
  }

  test('has no pause while orders are less than 2 s apart', () => {
    orderAfter(1_999, 1_999, 1_999);
    expect([pauses.end(), told]).toEqual([undefined, []]);
  });

  test('tells when each pause begins and ends, and adds them up', () => {
    orderAfter(500, 7_000, 0, 100, 3_000);
    expect(told).toEqual([
      [2_500, PAUSED],
      [7_500, 'Sales have resumed after 7 s'],
      [9_600, PAUSED],
      [10_600, 'Sales have resumed after 3 s'],
    ]);
    expect(pauses.end()).toBe('10 s');
  });

  test('counts a pause that lasts until its end, and nothing after that', () => {
    jest.advanceTimersByTime(4_000);
    expect(pauses.end()).toBe('4 s');
    orderAfter(3_000, 3_000);
    expect([pauses.end(), told]).toEqual(['4 s', [[2_000, PAUSED]]]);
  });

  test("doesn't take a voucher that is sold out for a pause", () => {
    orderAfter(500);
    pauses.end();
    jest.advanceTimersByTime(10_000);
    expect([pauses.end(), told]).toEqual([undefined, []]);
  });
});
