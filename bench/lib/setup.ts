import { cpSync, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { npm, run } from '../../testkit/run.mjs';
import { findRedisServer } from '../../testkit/servers/index.ts';
import { bench, root, type Options } from './options.ts';
import { setUpLibrary } from '../../scripts/setup/build.mjs';
import type { Cleanup } from '../../testkit/cleanup.ts';

/** Makes sure of everything that the benchmark needs. No imports from npm: they may not be there yet. */
export async function setUp({ ownLib }: Pick<Options, 'ownLib'>) {
  if (!existsSync(join(root, 'node_modules')) || !findRedisServer()) {
    say('Setting up …');
    await run(process.execPath, ['scripts/setup/index.mjs']);
  }
  if (!hasPeers()) {
    say('Installing the peers …');
    await npm(['ci', '--prefix', 'bench', '--no-audit', '--no-fund'], 2);
  }
  if (ownLib) await setUpLibrary();
}

/**
 * Copies another build into this checkout for the run, and returns the folder to load it from. In its own folder, it would
 * find its own Nest and ioredis, or none.
 */
export function localBuild(folder: string, cleanup: Cleanup) {
  if (folder === root) return root;
  // Not in bench/, which has the peers' Redis clients.
  const copy = mkdtempSync(join(root, '.bench-'));
  cleanup.add(() => rmSync(copy, { recursive: true, force: true }));
  writeFileSync(join(copy, '.gitignore'), '*\n');
  const paths = existsSync(join(folder, 'package.json')) ? ['dist', 'package.json'] : ['dist'];
  for (const path of paths) cpSync(join(folder, path), join(copy, path), { recursive: true, dereference: true });
  return copy;
}

/** Whether the packages are those of the lockfile. */
function hasPeers() {
  const installed = join(bench, 'node_modules/.package-lock.json');
  return existsSync(installed) && statSync(installed).mtimeMs >= statSync(join(bench, 'package-lock.json')).mtimeMs;
}

function say(text: string) {
  process.stderr.write(`${text}\n`);
}
