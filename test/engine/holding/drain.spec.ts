import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { createLockClient } from 'nestjs-redis-lock/core';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('A nested call that gets its lock with the last release of a drain', () => {
  const fixture = VirtualFixture.use();

  test.each([
    ['its work', 500, 'done', 500],
    ['the drain', 5_000, 'shutdown', 2_000],
  ])('keeps it until %s ends', async (_, workMs, outcome, closesInMs) => {
    const client = fixture.client({ shutdown: { drain: 2_000 } });
    const [holder, outer] = [await client.acquire('order'), await client.acquire('outer')];
    const work = async () => fixture.sleep(workMs).then(() => 'done');
    const nested = outer.run(async () => client.run('order', work)).catch(({ reason }: { reason: string }) => reason);
    await outer.release();
    // Too late for a local hand-over.
    await fixture.sleep(100);
    let isClosed = false;
    const closed = client.close().then(() => (isClosed = true));
    await holder.release();
    await fixture.sleep(closesInMs - 20);
    expect(isClosed).toBe(false);
    await fixture.sleep(40);
    expect(isClosed).toBe(true);
    expect(await nested).toBe(outcome);
    await closed;
  });
});

describe('A chain of calls with reentrant: true, each of which starts the next,', () => {
  const STEPS = 100;
  afterEach(() => void jest.useRealTimers());

  /** Closes a client during the first step, and returns how many steps began: ten of 100 ms outlast the drain. */
  async function closeDuringChain(work: () => Promise<unknown>): Promise<number> {
    const logger = { warn: () => undefined };
    const client = createLockClient({ store: 'memory', logger, shutdown: { drain: 950 }, reentrant: true });
    let steps = 0;
    await new Promise((resolve) => {
      const step = async (): Promise<void> =>
        client.run('batch', async () => {
          if (++steps === 1) resolve(client.detached(async () => client.close()));
          await work();
          if (steps < STEPS) step().catch(() => undefined);
        });
      step().catch(() => undefined);
    });
    return steps;
  }

  test('ends with the drain, even if it never lets a timer fire', async () => {
    jest.useFakeTimers();
    const clock = jest.spyOn(performance, 'now');
    const work = async () => clock.mockReturnValue(performance.now() + 100);
    expect(await closeDuringChain(work)).toBe(11);
  });

  test('ends with the drain in a test that fakes timers but not the clock', async () => {
    jest.useFakeTimers();
    jest.spyOn(performance, 'now').mockReturnValue(performance.now());
    jest.spyOn(Date, 'now').mockReturnValue(Date.now());
    const steps = closeDuringChain(async () => new Promise((resolve) => setTimeout(resolve, 100)));
    await jest.advanceTimersByTimeAsync(STEPS * 100);
    expect(await steps).toBe(10);
  });
});
