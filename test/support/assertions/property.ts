import * as fc from 'fast-check';
import { SEED } from './seed.js';

/** What one run may take, in ms. */
const RUN_MS = 10_000;

/** How often a property is tried; PROPERTY_RUNS says otherwise, and PROPERTY_SEED and PROPERTY_PATH repeat a failure. */
export function runs<T>(usual: number): fc.Parameters<T> {
  const { PROPERTY_PATH } = process.env;
  return {
    numRuns: countOf(usual),
    ...(PROPERTY_PATH ? { path: PROPERTY_PATH } : {}),
    // A failure is made smaller until then.
    plugins: [fc.interruptAfterTimeLimit(countOf(usual) * RUN_MS, { failOnInterrupt: true })],
  };
}

/** How a property was violated, with the seed and the path that repeat it; undefined when it held. */
export async function violation<T>(
  property: fc.Property<T>,
  parameters: fc.Parameters<T>,
): Promise<string | undefined> {
  return fc.assert(property, { seed: SEED, ...parameters }).then(
    () => undefined,
    ({ message, cause }: Error) => `${message}\n${String(cause)}`,
  );
}

/** What the test may take, in ms. */
export function timeoutOf(usual: number): number {
  return 2 * countOf(usual) * RUN_MS;
}

function countOf(usual: number): number {
  return Number(process.env.PROPERTY_RUNS ?? usual);
}

/** Whether a value can be written as JSON. The typed arrays of `fc.anything` include those of bigints, which can't. */
export function hasJson(value: unknown): boolean {
  try {
    JSON.stringify(value);
    return true;
  } catch {
    return false;
  }
}
