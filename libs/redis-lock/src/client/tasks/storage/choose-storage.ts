import type { LockStore } from '../../../store/lock-store.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { StoredRecords } from './stored-records.js';
import type { TaskStorage } from './task-storage.js';
import { TraceHistory } from './trace-history.js';

/** Whether a store keeps the records of tasks. Recovery, pauses and `listTasks` need them. */
export function keepsRecords(store: LockStore): boolean {
  return store.answers !== undefined;
}

/** Creates the storage of one task. It remembers what the store has replied, so a task keeps its own. */
export function createStorage(locks: LockRunner, name: string): TaskStorage {
  return keepsRecords(locks.deps.store) ? new StoredRecords(locks, name) : new TraceHistory(locks, name);
}
