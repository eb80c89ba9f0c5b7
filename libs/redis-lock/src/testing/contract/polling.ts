import assert from 'node:assert/strict';

/** Uses the timers that a test may have faked, so that a store in memory is checked in no time. */
export async function sleep(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
}

/** Asks again until the answer isn't `false`, and returns it. */
export async function until<T>(
  what: string,
  reached: () => T | false | Promise<T | false>,
  limitMs = 10_000,
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const result = await reached();
    if (result !== false) return result;
    assert.ok(performance.now() < end, `it took too long until ${what}`);
    await sleep(5);
  }
}
