// The memory that `watchdog: 'thread'` adds to a process: `node bench/watchdog-thread.mjs`, after `npm run build`. It
// starts a private Redis, and compares two fresh processes that each hold one lock.
import { execFileSync } from 'node:child_process';
import { root } from '../scripts/lib/run.mjs';
import { startRedis } from '../scripts/lib/servers.mjs';

/** Prints its resident memory after holding a lock for long enough that the thread has loaded and connected. */
const PROBE = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { createLockClient } from 'nestjs-redis-lock/core';
  const [connection, watchdog] = process.argv.slice(1);
  const locks = createLockClient({ connection, watchdog });
  console.log(await locks.run('key', () => sleep(5_000).then(() => process.memoryUsage.rss())));
  await locks.close();
`;

const server = await startRedis();

/** @param {'main' | 'thread'} watchdog */
function residentMb(watchdog) {
  const args = ['--input-type=module', '--eval', PROBE, server.url, watchdog];
  return Number(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })) / 1e6;
}

try {
  process.stdout.write(`The thread adds ${Math.round(residentMb('thread') - residentMb('main'))} MB\n`);
} finally {
  await server.stop();
}
