import { rmSync } from 'node:fs';

/**
 * Runs `work` and then deletes the temporary `file`, even if a signal interrupts the work.
 *
 * @param {string} file
 * @param {() => Promise<void>} work
 */
export async function whileThere(file, work) {
  const remove = () => rmSync(file, { force: true });
  const interrupted = () => process.exit(130);
  process.on('exit', remove).on('SIGINT', interrupted).on('SIGTERM', interrupted);
  try {
    await work();
  } finally {
    remove();
    process.off('exit', remove).off('SIGINT', interrupted).off('SIGTERM', interrupted);
  }
}
