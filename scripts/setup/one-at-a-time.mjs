import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { root } from '../../testkit/run.mjs';
import { whileThere } from './while-there.mjs';

/** The longest a set-up can take. An older PID file is stale, and its PID may have been reused. */
const LONGEST_MS = 15 * 60_000;

/**
 * Runs `work` in one process at a time per clone, for example when the demo and the tests start together.
 *
 * @param {() => Promise<void>} work
 * @param {string} [file] the PID file. Not in node_modules, which may not exist yet or may be replaced
 */
export async function oneAtATime(work, file = join(root, '.setup.pid')) {
  for (let waited = false; !take(file); waited = true) {
    if (!waited) console.log('Another command is setting up this clone; waiting for it …');
    await sleep(200);
  }
  await whileThere(file, work);
}

/** @param {string} file */
function take(file) {
  try {
    writeFileSync(file, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EEXIST') throw error;
    if (isOver(file)) rmSync(file, { force: true });
    return false;
  }
}

/**
 * Whether the PID file is stale: its process exited without deleting it.
 *
 * @param {string} file
 */
function isOver(file) {
  try {
    const ageMs = Date.now() - statSync(file).mtimeMs;
    const owner = Number(readFileSync(file, 'utf8'));
    // The file is briefly empty while it is being written.
    if (owner === 0) return ageMs > 5_000;
    return owner === process.pid || ageMs > LONGEST_MS || !isAlive(owner);
  } catch {
    return false; // the owner has just deleted the file
  }
}

/** @param {number} pid */
function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return /** @type {NodeJS.ErrnoException} */ (error).code === 'EPERM';
  }
}
