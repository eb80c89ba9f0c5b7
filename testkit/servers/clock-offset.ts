import { rmSync } from 'node:fs';
import { findFaketime } from './find-binary.mjs';

/**
 * Returns the environment variables that offset a server's wall clock. The `faketime` wrapper isn't used, because the
 * spawned process must be the server itself.
 *
 * @param offset such as `+30s`
 */
export function clockOffsetEnv(offset: string) {
  const library = findFaketime();
  if (!library) throw new Error('There is no libfaketime here: run npm run setup -- --test-servers');
  return {
    // Preload libc's malloc to override jemalloc, which reads the time before libfaketime is ready and hangs.
    LD_PRELOAD: `${library}:libc.so.6`,
    FAKETIME: offset,
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}

/**
 * Deletes the shared memory and semaphore that libfaketime creates for programs that the server might start. The server
 * starts none, and would leak both files if killed.
 *
 * @param pid of a running server
 */
export function forgetSharedClock(pid: number | undefined) {
  for (const name of [`faketime_shm_${pid}`, `sem.faketime_sem_${pid}`]) rmSync(`/dev/shm/${name}`, { force: true });
}
