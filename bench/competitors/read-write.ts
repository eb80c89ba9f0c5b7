import type { Competitor, LockUser, OpenOptions } from './index.ts';
import { importLibrary } from './own.ts';
import { ttlMs } from './ttl.ts';

/** More readers than there are. A writer has them all. */
export const readers = 1_000;
const writers = 0.05;

async function open(
  url: string,
  { lib }: OpenOptions,
  optionsOf: (isWriter: boolean) => object,
  permitsOf: (isWriter: boolean) => number,
): Promise<LockUser> {
  const { createLockClient } = await importLibrary(lib);
  const client = createLockClient({ connection: url, ttl: ttlMs, wait: Infinity });
  return {
    async acquire(key) {
      const isWriter = Math.random() < writers;
      const handle = await client.acquire(key, optionsOf(isWriter));
      return Object.assign(() => handle.release(), { permits: permitsOf(isWriter) });
    },
    close: () => client.close(),
  };
}

export const ownReadWrite: Competitor = {
  name: 'nestjs-redis-lock, read/write',
  group: 'read/write',
  open: (url, options) =>
    open(
      url,
      options,
      (isWriter) => ({ mode: isWriter ? 'write' : 'read' }),
      (isWriter) => (isWriter ? readers : 1),
    ),
};

export const ownWithoutReaders: Competitor = {
  name: 'nestjs-redis-lock, the same under a plain lock',
  group: 'read/write',
  open: (url, options) =>
    open(
      url,
      options,
      () => ({}),
      () => readers,
    ),
};
