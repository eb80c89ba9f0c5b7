import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { root } from '../lib/run.mjs';
import { whileThere } from './while-there.mjs';

/** No set-up takes longer; the id of a process that ended then may belong to another one by now. */
const LONGEST_MS = 15 * 60_000;

/**
 * Does something to this clone while no other process does, such as a demo that was started beside the tests.
 *
 * @param {() => Promise<void>} work
 * @param {string} [file] says who does it. Not in node_modules: they may not be there yet, and the set-up may replace them.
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
 * Whether the process that set this clone up has ended without saying so.
 *
 * @param {string} file
 */
function isOver(file) {
  try {
    const ageMs = Date.now() - statSync(file).mtimeMs;
    const owner = Number(readFileSync(file, 'utf8'));
    // It is empty for a moment while it is written.
    if (owner === 0) return ageMs > 5_000;
    return owner === process.pid || ageMs > LONGEST_MS || !isAlive(owner);
  } catch {
    return false; // it has just ended
  }
}

/** @param {number} pid */
function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // It belongs to somebody else, then.
    return /** @type {NodeJS.ErrnoException} */ (error).code === 'EPERM';
  }
}
