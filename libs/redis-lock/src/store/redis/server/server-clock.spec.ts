import { describe, expect, test } from '@jest/globals';
import { ServerClock } from './server-clock.js';

describe('ServerClock', () => {
  test('uses this machine’s clock until it is synchronized', () => {
    const at = new ServerClock().timeAfter(1_000) / 1_000;
    expect(Math.abs(at - (Date.now() + 1_000))).toBeLessThan(1_000);
  });

  test('converts to the server’s time, however wrong that is, and is late by one round trip at most', () => {
    const clock = new ServerClock();
    const serverUs = 1_000_000_000;
    clock.sync(serverUs, performance.now() - 50);
    const at = clock.timeAfter(200);
    expect(at).toBeGreaterThanOrEqual(serverUs + 250_000);
    expect(at).toBeLessThan(serverUs + 2_000_000);
    expect(Number.isInteger(at)).toBe(true);
  });
});
