import assert from 'node:assert/strict';

/** Uses the global timers, which a test may have faked, so that an in-memory store can be checked without waiting. */
export async function sleep(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
}

/** Polls until the result isn't `false`, and returns it. */
export async function until<T>(
  what: string,
  reached: () => T | false | Promise<T | false>,
  limitMs = 10_000,
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const result = await reached();
    if (result !== false) return result;
    assert.ok(performance.now() < end, `timed out waiting until ${what}`);
    await sleep(5);
  }
}
