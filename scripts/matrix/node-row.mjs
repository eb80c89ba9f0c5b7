import { join } from 'node:path';
import { root } from '../lib/run.mjs';

/** The library's own parts, and what applications see of it. */
const SOME = ['libs/redis-lock/src', 'test/nest'];

/**
 * Runs the quick tests that run in parallel with another version of Node, whose binary the package `node` brings.
 *
 * @param {import('./rows.mjs').NodeRow} row
 * @param {import('./project.mjs').Project} project
 * @param {boolean} all or only those of {@link SOME}
 */
export async function tryNode({ node }, project, all) {
  project.write('package.json', { private: true, allowScripts: { node: true } });
  await project.run('npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', `node@${node}`]);
  const flags = ['--disable-warning=ExperimentalWarning', '--experimental-vm-modules'];
  const tests = [join(root, 'scripts/test/index.mjs'), '--phase=parallel', ...(all ? [] : SOME)];
  await project.run(join(project.folder, 'node_modules/node/bin/node'), [...flags, ...tests]);
}
