// Builds a commit from git history: `node build.mjs <folder> <commit>`. It uses its own lockfile and build script,
// so nothing in today's tree can change the result.
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Janitor } from '../../../testkit/janitor.mjs';
import { npm, run } from '../../../testkit/run.mjs';
import { oneAtATime } from '../../../scripts/setup/one-at-a-time.mjs';

/**
 * @param {string} commit
 * @param {string} folder
 */
async function build(commit, folder) {
  const stamp = join(folder, '.built');
  if (existsSync(stamp)) return;
  // Built elsewhere: below a node_modules folder, tsc emits ES modules where it's asked for CommonJS.
  const scratch = await mkdtemp(join(await realpath(tmpdir()), 'redis-lock-release-'));
  const janitor = new Janitor(scratch);
  const source = join(scratch, 'source');
  await run('git', ['archive', '--prefix=source/', `--output=${source}.tar`, commit]);
  await run('tar', ['-xf', 'source.tar'], { cwd: scratch });
  const flags = ['--include=dev', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  await npm(['ci', '--prefix', source, ...flags], 2);
  await npm(['run', '--prefix', source, 'build']);
  await rm(folder, { recursive: true, force: true });
  await run('mv', [source, folder]); // unlike rename(), it crosses file systems
  await writeFile(stamp, '');
  await janitor.finish();
}

const [folder, commit] = process.argv.slice(2);
if (!folder || !commit) throw new Error('Usage: node build.mjs <folder> <commit>');
await mkdir(dirname(folder), { recursive: true });
await oneAtATime(() => build(commit, folder), `${folder}.pid`);
