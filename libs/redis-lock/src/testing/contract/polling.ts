import assert from 'node:assert/strict';
import { sleep } from '../../shared/time.js';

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
