import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { npm, root } from '../lib/run.mjs';

const stamp = join(root, 'node_modules/.cache/redis-lock/build');
const outputs = ['libs/redis-lock/dist/esm', 'libs/redis-lock/dist/cjs', 'apps/flash-sale/dist'];
const noInput = /(^|\/)(node_modules|dist|api|api-report)(\/|$)|\.spec\.ts$|\/page-files\.ts$/;

/** Changes whenever a file that the build reads is changed, added, removed, or replaced by an older one. */
function fingerprint() {
  const below = ['libs', 'apps'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((path) => join(folder, String(path))),
  );
  const hash = createHash('sha256');
  for (const file of ['package-lock.json', 'tsconfig.base.json', 'nest-cli.json', ...below.sort()]) {
    if (noInput.test(file)) continue;
    const stats = statSync(join(root, file));
    if (stats.isFile()) hash.update(`${file}\n${stats.mtimeMs} ${stats.size}\n`);
  }
  return hash.digest('hex');
}

export async function setUpBuild() {
  const sources = fingerprint();
  const isBuilt = outputs.every((folder) => existsSync(join(root, folder)));
  if (isBuilt && existsSync(stamp) && readFileSync(stamp, 'utf8') === sources) return;
  console.log('Building …');
  rmSync(stamp, { force: true });
  await npm(['run', 'build']);
  mkdirSync(dirname(stamp), { recursive: true });
  writeFileSync(stamp, sources);
}
