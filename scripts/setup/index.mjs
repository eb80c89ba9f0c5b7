#!/usr/bin/env node
// Makes a fresh clone ready to run: npm packages, the programs of Redis and MariaDB, with --test-servers those that only
// some tests need and, with --build, the build. --no-servers leaves out Redis and MariaDB.
// It does only what is missing, so it stands in front of `npm run demo`, `npm test` and `npm start`. No imports from
// npm: they may not be there yet.
import { setUpBuild } from './build.mjs';
import { oneAtATime } from './one-at-a-time.mjs';
import { setUpPackages } from './packages.mjs';
import { setUpServerVersions } from './server-versions.mjs';
import { setUpServers, setUpTestServers } from './servers.mjs';

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const supported = (major === 20 && minor >= 19) || (major === 22 && minor >= 12) || major > 22;

try {
  if (!supported) throw new Error(`Node 20.19 or later, or 22.12 or later is needed; this is ${process.version}`);
  await oneAtATime(async () => {
    await together(setUpPackages(), ...(process.argv.includes('--no-servers') ? [] : [setUpServers()]));
    await together(
      ...(process.argv.includes('--test-servers') ? [setUpTestServers(), setUpServerVersions()] : []),
      ...(process.argv.includes('--build') ? [setUpBuild()] : []),
    );
  });
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

/**
 * Nothing goes on behind an error: the next set-up would meet it.
 *
 * @param {Promise<void>[]} works
 */
async function together(...works) {
  await Promise.allSettled(works);
  await Promise.all(works);
}
