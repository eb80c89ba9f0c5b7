import type { Competitor, LockUser, OpenOptions } from './index.ts';
import { importLibrary } from './own.ts';
import { ttlMs } from './ttl.ts';

async function open(url: string, { lib }: OpenOptions, options = {}): Promise<LockUser> {
  const { createLockClient } = await importLibrary(lib);
  const client = createLockClient({ connection: url, ttl: ttlMs, wait: Infinity, ...options });
  return {
    acquire: (key) =>
      new Promise((resolve, reject) => {
        const work = () => new Promise((done) => resolve(() => (done(undefined), finished)));
        const finished = client.run(key, work);
        finished.catch(reject);
      }),
    close: () => client.close(),
  };
}

export const ownRun: Competitor = { name: 'nestjs-redis-lock, run', group: 'single', open };

export const ownBackground: Competitor = {
  name: 'nestjs-redis-lock, background release',
  group: 'distant',
  open: (url, options) => open(url, options, { release: 'background' }),
};
