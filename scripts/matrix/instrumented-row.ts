import { join } from 'node:path';
import { root } from '../../testkit/run.mjs';

/**
 * Runs the specs of Nest applications with `test/support/jest/instrument.ts`. Processes that the serial specs start
 * wouldn't be instrumented, so only the parallel specs run.
 *
 * @param {import('./project.ts').Project} project
 */
export async function tryInstrumented(project) {
  const tests = [join(root, 'scripts/test/index.ts'), '--phase=parallel', 'test/nest', 'test/transactions'];
  await project.run(process.execPath, ['--experimental-vm-modules', ...tests], { TEST_INSTRUMENTED: '1' });
}
