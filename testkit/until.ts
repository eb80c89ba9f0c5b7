import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Polls until `condition` returns true. An error counts as false.
 *
 * @param what describes the condition in the timeout error
 */
export async function until(what: string, condition: () => Promise<boolean>, timeoutMs = 30_000) {
  for (const deadline = performance.now() + timeoutMs; ; await sleep(50)) {
    let cause: unknown;
    try {
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadline) throw new Error(`Still not so after ${timeoutMs} ms: ${what}`, { cause });
  }
}
