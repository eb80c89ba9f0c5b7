import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { importLibrary } from './own.mjs';
import { ttlMs } from './ttl.mjs';

/**
 * What the commands of this library cost without the library: its scripts over bare ioredis.
 *
 * @type {import('./index.mjs').Competitor}
 */
export const scriptsAlone = {
  name: 'nestjs-redis-lock, its scripts alone',
  group: 'single',
  waits: false,
  async open(url, { lib }) {
    const redis = new Redis(url);
    const load = async (/** @type {string} */ name) =>
      /** @type {string} */ (await redis.script('LOAD', readFileSync(join(lib, 'dist/lua', `${name}.lua`), 'utf8')));
    const [acquire, release] = [await load('acquire'), await load('release')];
    // Of the usual length: host name, process id and a random number.
    const client = `host-12345-${'0123456789abcdef'.repeat(2)}`;
    let count = 0;
    return {
      async acquire(key) {
        const member = `${client}#${++count}`;
        const keys = /** @type {const} */ ([`lock:{${key}}`, `lock:{${key}}:queue`, 'lock:fence']);
        const notAfter = (Date.now() + 1_000) * 1_000;
        const token = await redis.evalsha(acquire, 3, ...keys, member, ttlMs, notAfter, '0', '');
        return () => redis.evalsha(release, 3, ...keys, member, String(token), 0);
      },
      close: () => redis.disconnect(),
    };
  },
};

/** @type {import('./index.mjs').Competitor} */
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

/** @type {import('./index.mjs').Competitor} */
export const ownBackground = {
  name: 'nestjs-redis-lock, background release',
  group: 'distant',
  open: (url, options) => ownRun.open(url, options, { release: 'background' }),
};
