import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasOrms, ORMS_FOLDER, ORMS_STAMP, PRISMA_ENV } from '../../testkit/orms/installed.mjs';
import { root, run } from '../../testkit/run.mjs';

const SOURCE = join(root, 'testkit/orms/packages');

/** Installs the ORMs that some tests run on, unless they're installed already. */
export async function setUpOrms() {
  const files = readdirSync(SOURCE, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const hash = createHash('sha256');
  for (const path of files.map(({ parentPath, name }) => join(parentPath, name)).sort())
    hash.update(readFileSync(path));
  const stamp = hash.digest('hex');
  if (hasOrms() && readFileSync(ORMS_STAMP, 'utf8') === stamp) return;
  console.log('Installing Prisma and the other ORMs for some of the tests …');
  rmSync(ORMS_FOLDER, { recursive: true, force: true });
  cpSync(SOURCE, ORMS_FOLDER, { recursive: true });
  const options = { cwd: ORMS_FOLDER, env: { ...process.env, ...PRISMA_ENV } };
  await run('npm', ['ci', '--prefix', ORMS_FOLDER, '--no-audit', '--no-fund'], { ...options, attempts: 2 });
  await run('npm', ['run', 'generate', '--prefix', ORMS_FOLDER, '--workspaces'], options);
  writeFileSync(ORMS_STAMP, stamp);
}
