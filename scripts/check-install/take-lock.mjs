// Runs in an app that has installed the tarball. The argument, `import` or `require`, selects the build.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

const [, , loader] = process.argv;
const entry = 'nestjs-redis-lock/core';
/** @type {typeof import('nestjs-redis-lock/core')} */
const { createLockClient } = loader === 'require' ? createRequire(import.meta.url)(entry) : await import(entry);

const locks = createLockClient({ store: 'memory' });
const lock = await locks.acquire('order');
await assert.rejects(locks.acquire('order', { wait: 0 }), { code: 'LOCK_BUSY' });
await lock.release();
assert.equal(await locks.isLocked('order'), false);
await locks.close();
console.log(`${loader}: took and released a lock`);
