import { importLibrary } from './own.ts';
import { ttlMs } from './ttl.ts';

/** @type {import('./index.ts').Competitor} */
export const ownRun = {
  name: 'nestjs-redis-lock, run',
  group: 'single',
  async open(url, { lib }, options = {}) {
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
  },
};

/** @type {import('./index.ts').Competitor} */
export const ownBackground = {
  name: 'nestjs-redis-lock, background release',
  group: 'distant',
  open: (url, options) => ownRun.open(url, options, { release: 'background' }),
};
