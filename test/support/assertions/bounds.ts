import { expect } from '@jest/globals';

/** Asserts a range, including both ends. On virtual time, a timer may be 1 ms off, and a round trip takes up to 0.8 ms. */
export function expectBetween(value: number | undefined, least: number, most: number): void {
  expect(value).toBeGreaterThanOrEqual(least);
  expect(value).toBeLessThanOrEqual(most);
}

/** The part of a lease that a holder counts on, since clocks drift. */
export const certain = (leaseMs: number): number => leaseMs * 0.99 - 2;
