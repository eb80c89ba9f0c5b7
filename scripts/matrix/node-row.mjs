import { join } from 'node:path';
import { root } from '../../testkit/run.mjs';
import { LONG_SPECS } from '../test/long-specs.mjs';

/** The reduced set: the quick specs of the library's units and of Nest applications. */
const SOME = ['libs/redis-lock/src', 'test/nest', '--testPathIgnorePatterns', ...LONG_SPECS];

/**
 * Runs the quick suite's parallel tests on another Node version, installed from the npm package `node`.
 *
 * @param {import('./rows.mjs').NodeRow} row
 * @param {import('./project.mjs').Project} project
 * @param {boolean} all if false, runs only {@link SOME}
 */
export async function tryNode({ node }, project, all) {
  project.write('package.json', { private: true, allowScripts: { node: true } });
  await project.run('npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', `node@${node}`]);
  const flags = ['--disable-warning=ExperimentalWarning', '--experimental-vm-modules'];
  const tests = [join(root, 'scripts/test/index.mjs'), '--phase=parallel', ...(all ? [] : SOME)];
  await project.run(join(project.folder, 'node_modules/node/bin/node'), [...flags, ...tests]);
}
