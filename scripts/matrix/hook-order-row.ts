import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CheckoutCopy } from '../../testkit/checkout-copy.ts';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';

/** Runs the specs of the order of hooks in a copy of the checkout that has the row's packages. */
export async function tryHookOrder({ packages }: PlainRow, project: Project) {
  project.write('package.json', { private: true, dependencies: packages });
  // Each package brings its own dependencies along, and finds its peers in the copy.
  await project.npmInstall('--install-strategy=nested', '--legacy-peer-deps');
  const copy = await CheckoutCopy.make({ linked: true });
  for (const name of Object.keys(packages)) {
    const target = join(copy.folder, 'node_modules', name);
    rmSync(target, { recursive: true });
    renameSync(join(project.folder, 'node_modules', name), target);
  }
  const tests = [join(copy.folder, 'scripts/test/index.ts'), 'nest/module/(hook|shutdown)-order'];
  await project.run(process.execPath, ['--experimental-vm-modules', ...tests]);
}
