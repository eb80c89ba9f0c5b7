import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const built = fileURLToPath(new URL('../../libs/redis-lock/dist/esm', import.meta.url));

/**
 * The parts of the library that the simulation uses, including some internal ones.
 *
 * @typedef {object} Library
 * @property {typeof import('nestjs-redis-lock').createLockClient} createLockClient
 * @property {typeof import('nestjs-redis-lock').isLockError} isLockError
 * @property {typeof import('nestjs-redis-lock').MemoryLockStore} MemoryLockStore
 * @property {typeof import('nestjs-redis-lock').currentLock} currentLock
 * @property {typeof import('nestjs-redis-lock').currentTask} currentTask
 * @property {typeof import('nestjs-redis-lock').LockUnavailableError} LockUnavailableError
 * @property {new (options: object) => Required<import('nestjs-redis-lock/store').LockStore>} RedisLockStore
 * @property {typeof import('nestjs-redis-lock/store')} port
 * @property {() => number} leaseNow the memory store's clock
 * @property {import('./world/install.ts').Time} time
 * @property {Map<string, string>} scripts script names, keyed by Lua source
 */

/** Loads the built library. @param {string} [folder] of another copy @returns {Promise<Library>} */
export async function loadLibrary(folder = built) {
  const load = async (/** @type {string} */ path) => import(pathToFileURL(join(folder, path)).href);
  const [{ createLockClient }, { isLockError, LockUnavailableError }, { MemoryLockStore }, { time }] =
    await Promise.all(
      ['create-lock-client.js', 'shared/lock.errors.js', 'store/memory/memory.store.js', 'shared/time.js'].map(load),
    );
  const { currentLock } = await load('client/current-lock.js');
  const { currentTask } = await load('client/tasks/current-task.js');
  const { RedisLockStore } = await load('store/redis/redis.store.js');
  const { leaseNow } = await load('store/memory/lease-clock.js');
  const port = await load('store/lock-store.js');
  const scripts = new Map();
  for (const store of ['redis', 'redlock']) {
    const names = await readdir(join(folder, 'store', store, 'scripts'), { recursive: true });
    for (const name of names.filter((each) => each.endsWith('.js'))) {
      for (const value of Object.values(await load(join('store', store, 'scripts', name)))) {
        if (typeof value?.lua === 'string' && value.name) scripts.set(value.lua, value.name);
      }
    }
  }
  return {
    createLockClient,
    isLockError,
    LockUnavailableError,
    MemoryLockStore,
    RedisLockStore,
    port,
    leaseNow,
    currentLock,
    currentTask,
    time,
    scripts,
  };
}
