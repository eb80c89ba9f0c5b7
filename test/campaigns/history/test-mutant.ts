import { expect, test } from '@jest/globals';
import { IS_FULL_RUN } from '../../../testkit/full-run.mjs';
import { PatchedCopy, timesFound, type Patch } from './patched-copy.js';

/** Tests that a checker detects a faulty copy of the library. Only a full run does; others check that the patch applies. */
export function testMutant(
  title: string,
  fault: Patch | Patch[],
  expectDetected: (copy: PatchedCopy) => Promise<void>,
): void {
  const patches = [fault].flat();
  if (!IS_FULL_RUN) {
    test(`${title} (only that its patch applies)`, async () => {
      for (const patch of patches) expect(await timesFound(patch)).toBe(1);
    });
    return;
  }
  test(`${title}`, async () => {
    const copy = await PatchedCopy.make(patches);
    try {
      await expectDetected(copy);
    } finally {
      await copy.remove();
    }
  }, 600_000);
}
