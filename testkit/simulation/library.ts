import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as api from 'nestjs-redis-lock';
import type * as storeApi from 'nestjs-redis-lock/store';
import type { Time } from './world/install.ts';

const built = fileURLToPath(new URL('../../libs/redis-lock/dist/esm', import.meta.url));

/** The parts of the library that the simulation uses, including some internal ones. */
export interface Library {
  createLockClient: typeof api.createLockClient;
  isLockError: typeof api.isLockError;
  MemoryLockStore: typeof api.MemoryLockStore;
  currentLock: typeof api.currentLock;
  currentTask: typeof api.currentTask;
  LockUnavailableError: typeof api.LockUnavailableError;
  RedisLockStore: new (options: object) => Required<storeApi.LockStore>;
  port: typeof storeApi;
  /** The memory store's clock. */
  leaseNow: () => number;
  time: Time;
  /** Script names, keyed by Lua source. */
  scripts: Map<string, string>;
}

/**
 * Loads the built library.
 *
 * @param folder of another copy
 */
export async function loadLibrary(folder: string = built): Promise<Library> {
  const load = async (path: string) => import(pathToFileURL(join(folder, path)).href);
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
      for (const value of Object.values<{ lua?: unknown; name?: string } | undefined>(
        await load(join('store', store, 'scripts', name)),
      )) {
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
