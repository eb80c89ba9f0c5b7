import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { npm, root } from '../../testkit/run.mjs';

/**
 * @param {string} lockfile
 * @returns {Record<string, { version?: string, optional?: boolean } | undefined>} by folder, such as `node_modules/ms`
 */
function packagesOf(lockfile) {
  const file = join(root, lockfile);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')).packages : {};
}

/** Whether the installed versions match the lockfile. File times can't be used, because a checkout changes them. */
function isInstalled() {
  const installed = packagesOf('node_modules/.package-lock.json');
  return Object.entries(packagesOf('package-lock.json'))
    .filter(([folder]) => folder.includes('node_modules/')) // not the root and the workspaces themselves
    .every(([folder, wanted]) => {
      const found = installed[folder];
      // An optional package may be missing because it's for another platform.
      return found ? found.version === wanted?.version : wanted?.optional;
    });
}

export async function setUpPackages() {
  if (isInstalled()) return;
  console.log('Installing the npm packages, which takes a minute or two …');
  await npm(['ci', '--include=dev', '--no-audit', '--no-fund'], 2);
}
