import { join } from 'node:path';
import { root } from '../../testkit/run.mjs';
import type { Project } from './project.ts';

/**
 * Runs the specs of Nest applications with `test/support/jest/instrument.ts`. Processes that the serial specs start
 * wouldn't be instrumented, so only the parallel specs run.
 */
export async function tryInstrumented(project: Project) {
  const tests = [join(root, 'scripts/test/index.ts'), '--phase=parallel', 'test/nest', 'test/transactions'];
  await project.run(process.execPath, ['--experimental-vm-modules', ...tests], { TEST_INSTRUMENTED: '1' });
}
