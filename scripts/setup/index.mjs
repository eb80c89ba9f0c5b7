#!/usr/bin/env node
// Prepares a fresh clone: installs the npm packages, Redis and MariaDB. --test-servers adds the programs that only some
// tests need, --build also builds, --first-build does so only if there is no build yet, and --no-servers skips Redis and
// MariaDB. Completed steps are skipped, so the script can run before every `npm run demo`, `npm test` and `npm start`.
// Don't import npm packages here: they may not be installed yet.
import { refuseWindows } from '../../testkit/refuse-windows.mjs';
import { hasBuild, setUpBuild } from './build.mjs';
import { oneAtATime } from './one-at-a-time.mjs';
import { setUpOrms } from './orms.mjs';
import { setUpPackages } from './packages.mjs';
import { setUpServerVersions } from './server-versions.mjs';
import { setUpServers, setUpTestServers } from './servers.mjs';

const needsServers = !process.argv.includes('--no-servers');
const needsBuild = process.argv.includes('--build') || (process.argv.includes('--first-build') && !hasBuild());

try {
  if (needsServers) refuseWindows();
  if (Number.parseInt(process.versions.node, 10) < 26)
    throw new Error(`You need Node 26 or later; this is ${process.version}`);
  await oneAtATime(async () => {
    await together(setUpPackages(), ...(needsServers ? [setUpServers()] : []));
    await together(
      ...(process.argv.includes('--test-servers') ? [setUpTestServers(), setUpServerVersions(), setUpOrms()] : []),
      ...(needsBuild ? [setUpBuild()] : []),
    );
  });
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

/**
 * Waits for all steps before it throws, so that none is still running when the next set-up starts.
 *
 * @param {Promise<void>[]} works
 */
async function together(...works) {
  await Promise.allSettled(works);
  await Promise.all(works);
}
