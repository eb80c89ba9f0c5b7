import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Polls until `condition` returns true. An error counts as false.
 *
 * @param {string} what describes the condition in the timeout error
 * @param {() => Promise<boolean>} condition
 * @param {number} [timeoutMs]
 */
export async function until(what, condition, timeoutMs = 30_000) {
  for (const deadline = performance.now() + timeoutMs; ; await sleep(50)) {
    /** @type {unknown} */
    let cause;
    try {
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadline) throw new Error(`Still not so after ${timeoutMs} ms: ${what}`, { cause });
  }
}
